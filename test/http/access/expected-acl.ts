import { denied, may, replyWith, shows } from './expected-replies.js'
import type { Expected } from './expected-types.js'
import { ids } from './world.js'

const rules = { Name: 'new', Rules: '' }
const aclRead: Expected = { requires: may('acl:read') }

const onAcl = (target: string, body?: unknown, permission = 'acl:write'): readonly Expected[] => [
  { target: `/v1/acl/${target}`, ...(body !== undefined && { body }), requires: may(permission) },
]
const seen = (target: string): readonly Expected[] => onAcl(target, undefined, 'acl:read')

export const ofAccessControl: Readonly<Record<string, readonly Expected[]>> = {
  'PUT /v1/acl/bootstrap': [{ requires: 'nothing', whenAllowed: replyWith(403, /ACL bootstrap no longer allowed/) }],
  'GET /v1/acl/replication': [{ requires: 'nothing' }],
  'GET /v1/internal/acl/rights': [{ requires: 'anybody' }],
  'GET /v1/internal/acl/copies/policies': [aclRead],
  'GET /v1/internal/acl/copies/roles': [aclRead],
  'GET /v1/internal/acl/copies/tokens': [{ requires: may('acl:write') }],
  'POST /v1/acl/login': [
    { body: { AuthMethod: 'x' }, requires: 'nothing', whenAllowed: replyWith(403, /auth method "x" not found/) },
  ],
  // Only a token from a login can log out.
  'POST /v1/acl/logout': [{ requires: 'a token', whenAllowed: denied }],
  'GET /v1/acl/token/self': [{ requires: 'a token' }],
  'POST /v1/internal/acl/authorize': [{ body: [], requires: 'anybody' }],
  'GET /v1/acl/explain': [
    { target: '/v1/acl/explain?resource=key&segment=a&access=read', requires: 'anybody' },
    {
      target: `/v1/acl/explain?resource=key&segment=a&access=read&accessor=${ids.token}`,
      requires: may('acl:read'),
    },
  ],
  'GET /v1/acl/join-tokens': [aclRead],
  'PUT /v1/acl/join-token': [{ body: {}, requires: may('acl:write'), whenAllowed: replyWith(400, /only a server/) }],
  'DELETE /v1/acl/join-token/*': [
    { target: '/v1/acl/join-token/gone', requires: may('acl:write'), whenAllowed: replyWith(404) },
  ],
  'GET /v1/acl/tokens': [aclRead],
  'PUT /v1/acl/token': onAcl('token', {}),
  'GET /v1/acl/token/*': seen(`token/${ids.token}`),
  'PUT /v1/acl/token/*': onAcl(`token/${ids.token}`, {}),
  'DELETE /v1/acl/token/*': onAcl(`token/${ids.token}`),
  'PUT /v1/acl/token/*/clone': onAcl(`token/${ids.token}/clone`, {}),
  'GET /v1/acl/policies': [aclRead],
  'PUT /v1/acl/policy': onAcl('policy', rules),
  'GET /v1/acl/policy/*': seen(`policy/${ids.policy}`),
  'PUT /v1/acl/policy/*': onAcl(`policy/${ids.policy}`, rules),
  'DELETE /v1/acl/policy/*': onAcl(`policy/${ids.policy}`),
  'GET /v1/acl/policy/name/*': seen('policy/name/ops'),
  'GET /v1/acl/roles': [aclRead],
  'PUT /v1/acl/role': onAcl('role', { Name: 'new' }),
  'GET /v1/acl/role/*': seen(`role/${ids.role}`),
  'PUT /v1/acl/role/*': onAcl(`role/${ids.role}`, { Name: 'new' }),
  'DELETE /v1/acl/role/*': onAcl(`role/${ids.role}`),
  'GET /v1/acl/role/name/*': seen('role/name/crew'),
  'GET /v1/acl/auth-methods': [aclRead],
  'PUT /v1/acl/auth-method': [
    { body: { Name: 'new', Type: 'x' }, requires: may('acl:write'), whenAllowed: replyWith(500) },
  ],
  'GET /v1/acl/auth-method/*': seen('auth-method/door'),
  'PUT /v1/acl/auth-method/*': [
    {
      target: '/v1/acl/auth-method/door',
      body: { Name: 'door', Type: 'x' },
      requires: may('acl:write'),
      whenAllowed: replyWith(500),
    },
  ],
  'DELETE /v1/acl/auth-method/*': onAcl('auth-method/door'),
  'GET /v1/acl/binding-rules': [aclRead],
  'PUT /v1/acl/binding-rule': onAcl('binding-rule', { AuthMethod: 'door', BindType: 'service', BindName: 'web' }),
  'GET /v1/acl/binding-rule/*': seen(`binding-rule/${ids.bindingRule}`),
  'PUT /v1/acl/binding-rule/*': onAcl(`binding-rule/${ids.bindingRule}`, { BindType: 'service', BindName: 'api' }),
  'DELETE /v1/acl/binding-rule/*': onAcl(`binding-rule/${ids.bindingRule}`),
  'GET /v1/acl/templated-policies': [aclRead],
  'GET /v1/acl/templated-policy/name/*': seen('templated-policy/name/builtin/service'),
  'POST /v1/acl/templated-policy/preview/*': onAcl(
    'templated-policy/preview/builtin/node',
    { Name: 'box' },
    'acl:read',
  ),
  'PUT /v1/acl/create': onAcl('create', { Name: 'new' }),
  'PUT /v1/acl/update': onAcl('update', { ID: 'old', Name: 'new' }),
  'PUT /v1/acl/clone/*': onAcl('clone/old'),
  'PUT /v1/acl/destroy/*': onAcl('destroy/old'),
  // The ID in the path is the secret.
  'GET /v1/acl/info/*': [{ target: '/v1/acl/info/old', requires: 'nothing', whenAllowed: shows(/"old"/) }],
  'GET /v1/acl/list': onAcl('list'),
  'GET /v1/acl/missing': seen('missing'),
  'POST /v1/acl/rules/translate': onAcl('rules/translate', 'key "a" { policy = "read" }', 'acl:read'),
  'GET /v1/acl/rules/translate/*': seen(`rules/translate/${ids.legacy}`),
}

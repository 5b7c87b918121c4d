import { createHash } from 'node:crypto'
import { policyTemplates, templatedPolicyError, templateRules } from '../../../policy/index.js'
import { contentHash } from '../../../catalog/index.js'
import { MusterError } from '../../../lib/errors.js'
import { uuidOf } from '../../../lib/text/uuid.js'
import { empty, json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { readTemplateName } from '../../request/acl-bodies.js'
import type { ApiRequest, Route } from '../../route.js'
import { policyTemplateJson } from '../../serializers/acl-json.js'
import { aclEndpoint } from './endpoint.js'

/** `/v1/acl/templated-policies` and `/v1/acl/templated-policy`. */
export const aclTemplateRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/acl/templated-policies',
    accepts: 'forwarded',
    GET: {
      summary: 'List policy templates',
      ...aclEndpoint(deps, 'acl:read', () =>
        json(Object.fromEntries([...policyTemplates].map(([name, template]) => [name, policyTemplateJson(template)]))),
      ),
    },
  },
  {
    path: '/v1/acl/templated-policy/name/*',
    accepts: 'forwarded',
    GET: {
      summary: 'Show a policy template',
      ...aclEndpoint(deps, 'acl:read', ({ request }) => {
        const template = policyTemplates.get(request.rest)
        return template === undefined ? empty(404) : json(policyTemplateJson(template))
      }),
    },
  },
  {
    path: '/v1/acl/templated-policy/preview/*',
    accepts: 'forwarded',
    POST: {
      summary: 'Preview a policy template',
      body: '`Name`, for templates that require one.',
      ...aclEndpoint(deps, 'acl:read', ({ request }) => preview(request)),
    },
  },
]

function preview({ rest, body }: ApiRequest): ApiResponse {
  const use = { template: rest, name: readTemplateName(body), datacenters: [] }
  const template = policyTemplates.get(rest)
  const problem = templatedPolicyError(use, 'token', false)
  if (template === undefined || problem !== undefined)
    throw new MusterError('ACL_INVALID', problem ?? 'there is no such template', { status: 400 })
  const rules = templateRules(use)
  const id = createHash('sha256').update(rules).digest('hex').slice(0, 32)
  const policy = {
    id: uuidOf(id),
    name: `synthetic-policy-${id}`,
    description: `synthetic policy generated from templated policy: ${rest}`,
    rules,
    datacenters: [],
  }
  return json({
    ID: policy.id,
    Name: policy.name,
    Description: policy.description,
    Rules: policy.rules,
    Hash: contentHash(policy),
    CreateIndex: 0,
    ModifyIndex: 0,
  })
}

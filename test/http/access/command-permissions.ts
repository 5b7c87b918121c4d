import path from 'node:path'
import { operatorIds } from '../support/fake-operator.js'
import { ids } from './world.js'

/**
 * A command's arguments (PORT is replaced by the API port), the permissions that it requires, and the output that shows
 * that it was allowed. Without `output`, exit code 0 shows that.
 */
type Expected = readonly [args: readonly string[], requires: readonly string[], output?: RegExp]

const agentRead = 'agent:read n1'

/** Commands that call no agent, or only endpoints that require no permission. */
export const free = [
  'acl bootstrap',
  'acl translate-rules',
  'agent',
  'catalog datacenters',
  'check',
  'check-config',
  'completion',
  // Requires a repository. test/cli/deploy/agent.test.ts covers its permissions.
  'deploy',
  // Compares versions only if it may read the agent's version.
  'doctor',
  // Takes no token. test/system/packaging/production.long.test.ts covers who may repeat it.
  'init',
  'join-token generate',
  'keygen',
  'schema',
  'login',
  // Both show what the token may read. lookup.test.ts and explain-verdicts.test.ts in test/cli cover that.
  'explain',
  'lookup',
  'man',
  // Its writes go to Consul. test/migration/export.test.ts covers them.
  'mirror remove-copies',
  'ready',
  'snapshot decode',
  'snapshot inspect',
  // Shows what the token may read. test/system/clusters/fleet-status.test.ts covers that.
  'status',
  'template reload',
  'template stop',
  'tls ca create',
  'tls cert create',
  'validate',
  'version',
]

const ofAgents: Readonly<Record<string, Expected>> = {
  'plan': [[], [agentRead]],
  'template status': [[], [agentRead]],
  'template': [['-once', '-dry', '-template', 'test/fixtures/key.ctmpl'], ['key:read app/key']],
  'reload': [[], ['agent:write n1']],
  'members': [[], ['node:read n1'], /n1/],
  'info': [[], [agentRead]],
  'join': [['192.0.2.9'], ['agent:write n1']],
  'rtt': [['box', 'box'], ['node:read box']],
  'leave': [[], ['agent:write n1']],
  'stop': [[], ['agent:write n1']],
  'force-leave': [['box'], ['operator:write']],
  'remove': [['gone'], ['operator:write', 'acl:write'], /there is no machine/],
  'maint': [['-enable'], [agentRead, 'node:write n1']],
  'services list': [[], ['service:read api'], /api-1/],
  'services export': [[], ['agent:write n1', 'service:read *'], /api-1|no service to export/],
  'services register': [['-name=new'], ['service:write new']],
  'services deregister': [['-id=api-1'], ['service:write api']],
  'checks': [[], ['node:read box', 'service:read web'], /up/],
  'changes': [['-service=web'], ['node:read box', 'service:read web'], /web.* on box/],
  'catalog nodes': [[], ['node:read box'], /box/],
  'catalog services': [[], ['service:read web'], /web/],
  'watch': [['-type=key', '-key=app/key'], ['key:read app/key'], /LockIndex/],
  // Consul's lock and exec also require agent:read, since they query the agent first.
  'lock': [
    ['-timeout=1s', 'app/lock', 'true'],
    ['session:write n1', 'key:write app/lock/*'],
  ],
  'exec': [
    ['-wait=50ms', '-wait-repl=1ms', 'true'],
    ['session:write n1', 'key:write _rexec/*', 'event:write _rexec'],
    /no node acknowledged/,
  ],
  'event': [['-name=deploy'], [agentRead, 'event:write deploy']],
  'monitor': [['-log-level=x'], [agentRead], /[Uu]nknown log level/],
}

const ofServers: Readonly<Record<string, Expected>> = {
  'kv get': [['app/key'], ['key:read app/key']],
  'kv put': [['app/key', 'x'], ['key:write app/key']],
  'kv delete': [['app/key'], ['key:write app/key']],
  'kv export': [['app/'], ['key:read app/key'], /app\/key/],
  'kv import': [['[{"key":"app/new","flags":0,"value":""}]'], ['key:write app/new']],
  'kv sync': [[path.resolve('conf.example'), 'app/new'], ['key:write app/new/*']],
  'operator raft list-peers': [[], ['operator:read']],
  'operator raft remove-peer': [[`-id=${operatorIds[0]}`], ['operator:write']],
  'operator raft transfer-leader': [[], ['operator:write']],
  'operator usage instances': [[], ['operator:read']],
  'operator autopilot get-config': [[], ['operator:read']],
  'operator autopilot set-config': [['-min-quorum=1'], ['operator:write']],
  'operator autopilot state': [[], ['operator:read']],
  'keyring': [['-list'], ['keyring:read'], /Keyring is empty/],
  'snapshot save': [['snap'], ['acl:write']],
  'snapshot restore': [['before'], ['acl:write']],
}

const named = ['-name=new']
const ofAccess: Readonly<Record<string, Expected>> = {
  'join-token create': [[], ['acl:write'], /only a server/],
  'join-token list': [[], ['acl:read']],
  'join-token revoke': [['gone'], ['acl:write'], /there is no join token/],
  'acl token create': [['-policy-name=ops'], ['acl:write']],
  'acl token list': [[], ['acl:read']],
  'acl token read': [['-id', ids.token], ['acl:read']],
  'acl token update': [['-id', ids.token, '-description=x'], ['acl:write']],
  'acl token clone': [['-id', ids.token], ['acl:write']],
  'acl token delete': [['-id', ids.token], ['acl:write']],
  'acl policy create': [named, ['acl:write']],
  'acl policy list': [[], ['acl:read']],
  'acl policy read': [['-name=ops'], ['acl:read']],
  'acl policy update': [['-name=ops', '-description=x'], ['acl:write']],
  'acl policy delete': [['-name=ops'], ['acl:write']],
  'acl role create': [[...named, '-policy-name=ops'], ['acl:write']],
  'acl role list': [[], ['acl:read']],
  'acl role read': [['-name=crew'], ['acl:read']],
  'acl role update': [['-id', ids.role, '-policy-name=ops'], ['acl:write']],
  'acl role delete': [['-name=crew'], ['acl:write']],
  'acl auth-method create': [[...named, '-type=jwt', '-config={}'], ['acl:write'], /Invalid Auth Method/],
  'acl auth-method list': [[], ['acl:read']],
  'acl auth-method read': [['-name=door'], ['acl:read']],
  'acl auth-method update': [['-name=door', '-description=x'], ['acl:write']],
  'acl auth-method delete': [['-name=door'], ['acl:write']],
  'acl binding-rule create': [['-method=door', '-bind-name=web'], ['acl:write']],
  'acl binding-rule list': [[], ['acl:read']],
  'acl binding-rule read': [['-id', ids.bindingRule], ['acl:read']],
  'acl binding-rule update': [['-id', ids.bindingRule, '-bind-name=api'], ['acl:write']],
  'acl binding-rule delete': [['-id', ids.bindingRule], ['acl:write']],
  'acl templated-policy list': [[], ['acl:read']],
  'acl templated-policy read': [['-name=builtin/node'], ['acl:read']],
  'acl templated-policy preview': [['-name=builtin/node', '-var=name:box'], ['acl:read']],
  'acl agent-tokens': [[], ['acl:write', 'agent:read n1', 'agent:write n1']],
  'acl set-agent-token': [['default', 'x'], ['agent:write n1']],
  'acl explain': [['-accessor', ids.token, 'key:a', 'read'], ['acl:read'], /^denied: key:read/],
  'acl missing': [[], ['acl:read']],
  'import': [['-from=http://127.0.0.1:PORT', '-plan'], ['acl:write'], /keys: 0 to add/],
  'logout': [[], [], /Permission denied/],
}

/** Runs for at least ten seconds, so only its denial is tested. */
export const slow: Readonly<Record<string, Expected>> = { debug: [['-duration=10s', '-interval=5s'], [agentRead]] }

export const expected = { ...ofAgents, ...ofServers, ...ofAccess, ...slow }

import path from 'node:path'
import t from 'tap'
import { register } from '../../../src/catalog/index.js'
import { commands } from '../../../src/cli/commands.js'
import { serfHealthCheckId } from '../../../src/model/catalog/health.js'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { addToken } from '../../acl/store/requests.js'
import { commandLine } from '../../support/command-line.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { operatorIds } from '../support/fake-operator.js'
import { allBut, only } from './holders.js'
import { ids, startWorld } from './world.js'

/**
 * A command's arguments (PORT is replaced by the API port), the permissions that it requires, and the output that shows
 * that it was allowed. Without `output`, exit code 0 shows that.
 */
type Expected = readonly [args: readonly string[], requires: readonly string[], output?: RegExp]

const agentRead = 'agent:read n1'

/** Commands that call no agent, or only endpoints that require no permission. */
const free = [
  'acl bootstrap',
  'acl translate-rules',
  'agent',
  'catalog datacenters',
  'check',
  'check-config',
  'completion',
  // Compares versions only if it may read the agent's version.
  'doctor',
  // Takes no token. test/packaging/production.long.test.ts covers who may repeat it.
  'init',
  'join-token generate',
  'keygen',
  'login',
  'man',
  // Its writes go to Consul. test/backup/consul/export.test.ts covers them.
  'mirror remove-copies',
  'ready',
  'snapshot decode',
  'snapshot inspect',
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
  'services register': [['-name=new'], ['service:write new']],
  'services deregister': [['-id=api-1'], ['service:write api']],
  'checks': [[], ['node:read box', 'service:read web'], /up/],
  'explain': [['web'], ['node:read box', 'service:read web'], /on box/],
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
const slow: Readonly<Record<string, Expected>> = { debug: [['-duration=10s', '-interval=5s'], [agentRead]] }

const expected = { ...ofAgents, ...ofServers, ...ofAccess, ...slow }

void t.test('the ACL tests list every CLI command, with its required permissions or as needing none', async t => {
  t.strictSame(commands.map(({ name }) => name).sort(), [...Object.keys(expected), ...free].sort())
})

for (const [name, [args, requires, output]] of Object.entries(expected))
  void t.test(`"muster ${name}" requires an ACL token with ${requires.join(' and ') || 'any policy'}`, async t => {
    const world = await startWorld(t)
    const alive = { id: serfHealthCheckId, name: 'alive', status: 'passing' } as const
    await world.catalog.execute(register({ node: 'n1', address: '127.0.0.1', checks: [alive] }))
    const cwd = temporaryDirectory(t)
    if (name === 'snapshot restore')
      await commandLine(['snapshot', 'save', `-token=${ids.manager}`, 'before'], { port: world.port, cwd })
    const given = args.map(arg => arg.replace('PORT', `${world.port}`))
    /** Runs the command, and returns whether it was allowed and its output. */
    const works = async (token: string): Promise<readonly [boolean, string]> => {
      const flags = token === '' ? [] : [`-token=${token}`]
      const { code, out, err } = await commandLine([...name.split(' '), ...flags, ...given], { port: world.port, cwd })
      for (const secret of [token, ids.unknown].filter(one => one !== '')) t.notMatch(err, secret, 'no secret is shown')
      return [output === undefined ? code === 0 : output.test(out + err), `${code} ${out}${err}`]
    }
    const { secret: expired } = await addToken(world.catalog, { expirationTtl: milliseconds(3_600_000) })
    const deniedCallers = [
      ['nobody', ''],
      ['unknown', ids.unknown],
      ['expired', expired],
      ...(await Promise.all(requires.map(async right => [`lacking ${right}`, await world.holder(allBut(right))]))),
    ] as const
    for (const [who, token] of deniedCallers) {
      const [done, output] = await works(token ?? '')
      t.notOk(done, `${who}: ${output}`)
    }
    if (name in slow) return
    const [done, reply] = await works(await world.holder(only(requires)))
    t.ok(done, `with only the required permissions: ${reply}`)
  })

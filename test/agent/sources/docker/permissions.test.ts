import t, { type Test } from 'tap'
import { localInstances } from '../../../../src/agent/index.js'
import { register } from '../../../../src/catalog/index.js'
import { MusterError } from '../../../../src/lib/errors.js'
import type { Caller } from '../../../../src/model/acl/access.js'
import { AuthorizerCache } from '../../../../src/policy/index.js'
import { startEngine } from '../../../support/scripted-engine.js'
import { until } from '../../../support/until.js'
import { agentDirs, startNode } from '../../node.js'

const secret = '10000000-0000-4000-8000-000000000002'
const writeShop = 'service "shop" { policy = "write" }'

const callerWith = (rules: string, policy: 'allow' | 'deny' = 'deny'): Caller => ({
  secret,
  token: { accessor: 'a1' },
  authorizer: new AuthorizerCache(policy).get([{ id: rules, policy: 'p', rules, language: 'current' }]),
  unrestricted: false,
})

/** The service `vault` has a check that fails, and the service `hidden` has the ID `h1`. */
async function start(t: Test, first: Caller) {
  const engine = await startEngine(t)
  const token: { caller: Caller | undefined; lookups: number } = { caller: first, lookups: 0 }
  const conf = {
    acl: { enabled: true },
    sources: { docker: { host: engine.host, token: secret } },
    services: [
      { name: 'vault', check: { ttl: '1h' } },
      { id: 'h1', name: 'hidden' },
    ],
  }
  const callerOf = (): Caller => {
    token.lookups++
    if (token.caller === undefined) throw new MusterError('ACL_NOT_FOUND', 'ACL not found')
    return token.caller
  }
  const { agent, catalog } = await startNode(t, agentDirs(t, { 'a.json': conf }), { callerOf })
  await agent.reportTtl('service:vault', 'critical', 'private')
  const run = (id: string, check: Record<string, string>, name = 'shop'): void => {
    const labels = Object.entries(check).map(([key, value]) => [`muster.check.${key}`, value] as const)
    engine.start(id, { labels: { 'muster.name': name, 'muster.id': id, ...Object.fromEntries(labels) } })
  }
  const stateOf = (id: string): string => {
    const { status = '', output = '' } = agent.checks().get(`service:${id}`) ?? {}
    return `${status}: ${output}`
  }
  const becomes = async (id: string, expected: RegExp): Promise<void> => {
    await until('the alias matches', () => expected.test(stateOf(id)), 10_000).catch(() => undefined)
    t.match(stateOf(id), expected)
  }
  return { agent, catalog, token, run, stateOf, becomes }
}

void t.test('an alias in a label follows its target only while the token for containers may read it', async t => {
  const { agent, token, run, becomes } = await start(t, callerWith(writeShop))
  run('a', { alias_service: 'vault' })
  await becomes('a', /^critical: permission denied: the token for containers lacks service:read on "vault"$/)
  t.match(agent.aliasFailures(), [{ checkId: 'service:a', remedy: `-rules 'service "vault" { policy = "read" }'` }])
  token.caller = callerWith(`${writeShop} service "vault" { policy = "read" }`)
  await becomes('a', /^critical: Aliased check .*private/)
  t.strictSame(agent.aliasFailures(), [])
  token.caller = callerWith(writeShop)
  await becomes('a', /lacks service:read/)
  token.caller = undefined
  await becomes('a', /^critical: .* is mistyped, was deleted or has expired/)
})

void t.test('a denial reveals neither the name of the target, nor whether it exists', async t => {
  const { agent, run, becomes } = await start(t, callerWith(writeShop))
  for (const target of ['h1', 'h2']) {
    run(`of-${target}`, { alias_service: target })
    await becomes(`of-${target}`, /lacks service:read on the target of the alias, or the target does not exist$/)
  }
  t.notMatch(JSON.stringify(agent.aliasFailures()), /hidden|_prefix/)
})

void t.test('an alias starts to follow another node once its target exists there', async t => {
  const rules = `${writeShop} node "n2" { policy = "read" } service "db" { policy = "read" }`
  const { catalog, run, becomes } = await start(t, callerWith(rules))
  run('a', { alias_node: 'n2', alias_service: 'db1' })
  await becomes('a', /^critical: permission denied/)
  await catalog.execute(register({ node: 'n2', address: '127.0.0.2', service: { id: 'db1', name: 'db' } }))
  await becomes('a', /^passing/)
})

void t.test('the down policy neither allows nor denies an alias', async t => {
  const down = (policy: 'allow' | 'deny'): Caller => ({ ...callerWith('', policy), unresolved: true })
  const { token, run, stateOf, becomes } = await start(t, down('allow'))
  const twoLookups = () => {
    const { lookups } = token
    return until('the token has been looked up twice', () => token.lookups >= lookups + 2)
  }
  run('a', { alias_service: 'h1', status: 'passing' })
  await twoLookups()
  t.equal(stateOf('a'), 'critical: ')
  token.caller = callerWith(`${writeShop} service "hidden" { policy = "read" }`)
  await becomes('a', /^passing/)
  token.caller = down('deny')
  await twoLookups()
  t.match(stateOf('a'), /^passing/)
})

void t.test("the agent's own lookups omit a container whose token may not register its name", async t => {
  const { agent, run } = await start(t, callerWith(writeShop))
  run('allowed', {})
  run('impostor', {}, 'vault')
  await until('both run', () => agent.services().has('allowed') && agent.services().has('impostor'))
  const found = (name: string) => localInstances(agent, name).map(({ service }) => service.id)
  t.strictSame([found('shop'), found('vault')], [['allowed'], ['vault']])
})

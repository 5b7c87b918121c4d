import t from 'tap'
import { AuthorizerCache, type DefaultPolicy } from '../../src/policy/index.js'

const binding = { node: 'n1', datacenter: 'dc1', isLocal: true }
const sources = (rules: string) => [{ id: rules, policy: 'test', rules, language: 'current' } as const]

void t.test("under a default of allow, a server's bound token can still join agents and datacenters", async t => {
  const granted = 'operator = "write" agent_prefix "" { policy = "write" }'
  const table: [DefaultPolicy, string, boolean][] = [
    ['allow', '', true],
    ['allow', granted, false],
    ['deny', granted, false],
  ]
  for (const [defaultPolicy, rules, mayJoin] of table) {
    const authorizer = new AuthorizerCache(defaultPolicy).get(sources(rules), binding)
    const writes = (['operator', 'agent', 'node', 'session'] as const).map(one => authorizer.allows(one, 'write', 'n2'))
    t.strictSame(writes, [mayJoin, mayJoin, false, false], `${defaultPolicy} ${rules}`)
  }
})

void t.test('tokens with the same policies share their reads, but not their bindings', async t => {
  const cache = new AuthorizerCache('deny')
  const all = [undefined, binding, { ...binding, node: 'n2' }, { ...binding, isLocal: false }].map(one =>
    cache.get(sources('node_prefix "" { policy = "write" }'), one),
  )
  t.strictSame(
    all.map(one => one.allows('node', 'write', 'N1')),
    [true, true, false, false],
  )
  t.equal(new Set(all.map(one => one.fingerprint)).size, 4)
  t.equal(new Set(all.map(one => one.view('node'))).size, 1)
})

void t.test('a bound token writes services only in its datacenter, and nothing that concerns the cluster', async t => {
  const named = ['node', 'service', 'key', 'event', 'query'].map(one => `${one}_prefix "" { policy = "write" }`)
  const rules = sources([...named, 'acl = "write" keyring = "write" operator = "write" mesh = "write"'].join('\n'))
  const resources = ['service', 'key', 'acl', 'event', 'keyring', 'mesh', 'operator', 'query'] as const
  const allowed = (access: 'read' | 'write', isLocal: boolean) => {
    const authorizer = new AuthorizerCache('deny').get(rules, { ...binding, isLocal })
    return resources.filter(resource => authorizer.allows(resource, access, 'a'))
  }
  t.strictSame(allowed('write', true), ['service', 'key'])
  t.strictSame(allowed('write', false), ['key'])
  t.strictSame(allowed('read', false), resources)
  t.equal(new AuthorizerCache('deny').get(rules, binding).allowsAll('node', 'write'), false)
})

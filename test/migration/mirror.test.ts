import t, { type Test } from 'tap'
import { memberAlive, type Catalog } from '../../src/catalog/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { stopMirroring, mirrorConsul } from '../../src/migration/index.js'
import { serveAcl } from '../http/acl/served.js'
import { serve, type Served } from '../http/support/serve.js'
import { until } from '../support/until.js'
import { runningCache } from './cache/running-cache.js'

/** Mirrors `source` into another server's catalog. Returns the reported events and a function that stops mirroring. */
function mirror(t: Test, source: Served, { catalog }: Served, prefixes: readonly string[] = [''], token = '') {
  const over = new AbortController()
  const events: string[] = []
  const api = { address: `http://127.0.0.1:${source.port}`, token, caCert: '' }
  const running = mirrorConsul(
    {
      catalog,
      source: api,
      cache: runningCache(t, api),
      onStarted: () => undefined,
      onInvalid: () => undefined,
      prefixes,
      excluded: [],
      clock: systemClock,
      onOwnCopies: () => undefined,
      onCopied: part => {
        events.push(`copied ${part}`)
      },
      onError: (part, error) => {
        events.push(`fault ${part}: ${String(error)}`)
      },
      onHidden: (part, hidden) => {
        events.push(`hidden ${part}: ${hidden.join()}`)
      },
      onLocked: keys => {
        events.push(`locked ${keys.join()}`)
      },
    },
    over.signal,
  )
  const end = async (): Promise<void> => {
    over.abort()
    await running
  }
  t.teardown(end)
  return { events, end }
}

const register = (served: Served, node: string, more: object = {}): Promise<unknown> =>
  served.put('/v1/catalog/register', { Node: node, Address: '192.0.2.1', ...more })
const agentNode = { Check: { CheckID: 'serfHealth', Name: 'Serf Health Status', Status: 'passing' } }
const names = (catalog: Catalog): readonly string[] => [...catalog.nodes.all()].map(({ node }) => node).sort()

void t.test(
  'mirroring Consul copies its nodes and keys, replicates their changes and leaves local data alone',
  async t => {
    const [source, target] = await Promise.all([serve(t), serve(t)])
    await register(source, 'agent-1', { ...agentNode, Service: { Service: 'web', Port: 80, Tags: ['a'] } })
    await register(source, 'ext', {
      Service: { Service: 'db' },
      Check: { Name: 'up', Status: 'warning', ServiceID: 'db' },
    })
    await register(source, 'ours')
    await register(target, 'ours', { Address: '192.0.2.77' })
    await source.put('/v1/kv/app/a?flags=18446744073709551615', 'one')
    await target.put('/v1/kv/own', 'kept')
    mirror(t, source, target)
    const { catalog } = target
    await until('the data is copied', () => catalog.kv.get('app/a') !== undefined && names(catalog).length === 3)
    t.match(catalog.kv.get('app/a'), { flags: 2n ** 64n - 1n, value: Buffer.from('one') })
    t.match(JSON.parse((await target.get('/v1/health/service/db')).body), [
      {
        Node: { Node: 'ext', Origin: `http://127.0.0.1:${source.port}` },
        Checks: [{ CheckID: 'up', Status: 'warning' }],
      },
    ])
    t.equal(catalog.nodes.find('ours')?.address, '192.0.2.77', 'a locally registered node is not overwritten')

    await source.put('/v1/kv/app/a', 'two')
    await until('the changed key is copied', () => catalog.kv.get('app/a')?.value.toString() === 'two')
    await source.put('/v1/catalog/deregister', { Node: 'agent-1', ServiceID: 'web' })
    await until('the service is removed', () => catalog.services.get('agent-1', 'web') === undefined)
    await source.put('/v1/catalog/deregister', { Node: 'ext' })
    await until('the node is removed', () => names(catalog).join() === 'agent-1,ours')
    await source.get('/v1/kv/app/a', { method: 'DELETE' })
    await until('the key is deleted', () => catalog.kv.get('app/a') === undefined)
    t.equal(catalog.kv.get('own')?.value.toString(), 'kept', 'a local key is not deleted')
  },
)

void t.test('writes and locks on keys and nodes that are mirrored from Consul are rejected with 409', async t => {
  const [source, target] = await Promise.all([serve(t), serve(t)])
  await register(source, 'ext', { Service: { Service: 'db' } })
  await source.put('/v1/kv/app/a', 'one')
  await register(target, 'here')
  const session = (
    JSON.parse((await target.put('/v1/session/create', { Node: 'here', NodeChecks: [] })).body) as { ID: string }
  ).ID
  t.equal((await target.put(`/v1/kv/app/held?acquire=${session}`, 'x')).body, 'true')
  const { events } = mirror(t, source, target, ['app/'])
  await until('the data is copied', () => events.filter(line => line.startsWith('copied')).length === 2)
  t.ok(events.includes('locked app/held'), 'an existing lock on a mirrored key is reported')
  const there = `is mirrored from http://127.0.0.1:${source.port} and is read-only here`
  const kv = (verb: string, Key: string) => ({ KV: { Verb: verb, Key, Value: 'eA==', Session: session } })
  for (const [what, response] of [
    ['a write', target.put('/v1/kv/app/a', 'x')],
    ['a new key', target.put('/v1/kv/app/new', 'x')],
    ['a check-and-set', target.put('/v1/kv/app/new?cas=0', 'x')],
    ['a lock', target.put(`/v1/kv/app/lock?acquire=${session}`, 'x')],
    ['a deletion', target.get('/v1/kv/app/a', { method: 'DELETE' })],
    ['a recursive deletion', target.get('/v1/kv/a?recurse', { method: 'DELETE' })],
    ['a registration', register(target, 'ext') as ReturnType<Served['put']>],
    ['a deregistration', target.put('/v1/catalog/deregister', { Node: 'ext', ServiceID: 'db' })],
    ['a lock in a transaction', target.put('/v1/txn', [kv('lock', 'app/lock')])],
    [
      'a service in a transaction',
      target.put('/v1/txn', [{ Service: { Verb: 'delete', Node: 'ext', Service: { ID: 'db' } } }]),
    ],
  ] as const) {
    const { status, body } = await response
    t.equal(status, 409, what)
    t.ok(body.includes(there), `${what}: ${body}`)
  }
  t.equal((await target.put(`/v1/kv/other?acquire=${session}`, 'x')).body, 'true', 'other keys can be locked')
  t.equal((await target.get('/v1/kv/app/a?raw')).body, 'one')
})

void t.test(
  'an agent that joins takes over its node mirrored from Consul; nodes without an agent outlast the mirroring',
  async t => {
    const [source, target] = await Promise.all([serve(t), serve(t)])
    const { catalog } = target
    for (const node of ['agent-1', 'agent-2']) await register(source, node, agentNode)
    await register(source, 'ext', { Service: { Service: 'db' } })
    await source.put('/v1/kv/a', 'one')
    const { end } = mirror(t, source, target)
    await until('the data is copied', () => names(catalog).length === 3 && catalog.kv.get('a') !== undefined)
    const info = {
      id: '30c22b5c-7395-8093-6d45-d975ab1a970c',
      name: 'agent-1',
      datacenter: 'dc1',
      address: '192.0.2.50',
      wanAddress: '192.0.2.50',
      ports: { raft: 0, lan: 1, wan: 0 },
      build: '1',
      server: false,
    }
    await catalog.execute(memberAlive({ info, tags: {}, countsAsAlive: () => true }))
    t.match(catalog.nodes.find('agent-1'), { address: '192.0.2.50', id: info.id })
    // The sync that copies agent-3 would also overwrite agent-1.
    await register(source, 'agent-3', agentNode)
    await until('the next sync has run', () => names(catalog).includes('agent-3'))
    t.equal(catalog.nodes.find('agent-1')?.address, '192.0.2.50')

    await end()
    await stopMirroring(catalog)
    t.strictSame(names(catalog), ['agent-1', 'ext'])
    t.equal(catalog.nodes.find('ext')?.origin, undefined)
    t.equal((await target.put('/v1/kv/a', 'two')).body, 'true')
    t.match(await register(target, 'ext'), { status: 200 })
  },
)

void t.test(
  'keys mirrored from one Consul cluster are not deleted when mirroring switches to a cluster without them',
  async t => {
    const [first, second, target] = await Promise.all([serve(t), serve(t), serve(t)])
    const { catalog } = target
    for (const source of [first, second]) await register(source, 'ext')
    await first.put('/v1/kv/of-first', 'one')
    const { end } = mirror(t, first, target)
    await until('cluster 1 is copied', () => catalog.kv.get('of-first') !== undefined && names(catalog).length === 1)
    await end()
    await stopMirroring(catalog)
    await second.put('/v1/kv/of-second', 'two')
    const { events } = mirror(t, second, target)
    await until('cluster 2 is copied', () => events.includes('copied keys below ""'))
    t.equal(catalog.kv.get('of-first')?.value.toString(), 'one')
    t.equal(catalog.kv.get('of-second')?.value.toString(), 'two')
  },
)

void t.test('nodes mirrored from Consul remain while Consul is unreachable or lists no nodes', async t => {
  const [source, target, empty] = await Promise.all([serve(t), serve(t), serve(t)])
  await register(source, 'ext')
  const { events, end } = mirror(t, source, target)
  await until('the node is copied', () => names(target.catalog).length === 1)
  await source.server.close()
  await until('the outage is reported', () => events.some(line => /fault nodes: .*does not answer/.test(line)))
  await end()
  const next = mirror(t, empty, target)
  await until('the empty list is reported', () => next.events.some(line => /fault nodes: .*shows no nodes/.test(line)))
  t.strictSame(names(target.catalog), ['ext'])
})

void t.test(
  'mirroring Consul retains objects that the ACL token can no longer read, but removes deleted objects',
  async t => {
    const [source, target] = await Promise.all([serveAcl(t), serve(t)])
    const { catalog } = target
    const register = (Node: string, Service: string): Promise<unknown> =>
      source.ok('PUT', '/v1/catalog/register', { Node, Address: '192.0.2.1', Service: { Service } })
    for (const node of ['ext-1', 'far-1', 'far-2']) await register(node, 'web')
    for (const service of ['db', 'api']) await register('ext-1', service)
    for (const key of ['app/a', 'app/b', 'far/a', 'far/b']) await source.ok('PUT', `/v1/kv/${key}`, 'x')
    const policy = (Rules: string, ID = ''): Promise<{ ID: string }> =>
      source.ok('PUT', `/v1/acl/policy${ID === '' ? '' : `/${ID}`}`, { ID, Name: 'mirror', Rules })
    const rules = (prefix: string): string =>
      ['key', 'node', 'service'].map(kind => `${kind}_prefix "${prefix}" { policy = "read" }`).join('\n')
    const { ID } = await policy(rules(''))
    const token = await source.ok<{ SecretID: string }>('PUT', '/v1/acl/token', { Policies: [{ ID }] })
    const { events } = mirror(t, source, target, [''], token.SecretID)
    await until('the data is copied', () => events.filter(line => line.startsWith('copied')).length === 2)

    await policy(`${rules('ap')}\nnode_prefix "ext" { policy = "read" }`, ID)
    for (const key of ['app/b', 'far/b']) await source.ok('DELETE', `/v1/kv/${key}`)
    for (const gone of [{ Node: 'far-2' }, { Node: 'ext-1', ServiceID: 'db' }])
      await source.ok('PUT', '/v1/catalog/deregister', gone)
    await until(
      'the deleted keys are removed',
      () => catalog.kv.get('far/b') === undefined && catalog.kv.get('app/b') === undefined,
    )
    await until('the deleted node is removed', () => catalog.nodes.find('far-2') === undefined)
    await until('the deleted service is removed', () => catalog.services.get('ext-1', 'db') === undefined)
    t.strictSame([...catalog.kv.keysBelow('')], ['app/a', 'far/a'])
    t.strictSame(names(catalog), ['ext-1', 'far-1'])
    t.strictSame([...catalog.services.ofNode('ext-1')].map(({ id }) => id).sort(), ['api', 'web'])
    await until('the hidden key is reported', () => events.includes('hidden keys below "": far/a'))
    await until('the hidden nodes are reported', () => events.includes('hidden nodes: web on ext-1,far-1'))

    // The pending blocking query was sent with the previous permissions.
    await policy(rules(''), ID)
    await source.ok('PUT', '/v1/kv/far/c', 'x')
    await until('all keys are readable again', () => catalog.kv.get('far/c') !== undefined)
    t.strictSame([...catalog.kv.keysBelow('')], ['app/a', 'far/a', 'far/c'])
  },
)

import { randomUUID } from 'node:crypto'
import t from 'tap'
import {
  deregister,
  drafted,
  memberAlive,
  memberLeft,
  mirrorNode,
  register,
  releaseNode,
  runTransaction,
  setOrigin,
  syncNode,
  type TxnOp,
} from '../../src/catalog/index.js'
import { reconcile } from '../../src/cluster/membership/reconcile-task.js'
import { hours } from '../../src/lib/time/duration.js'
import { RecordingLog } from '../support/recording-log.js'
import { openDatacenter, type Datacenter, type Files } from './datacenter.js'

/** Changing how IDs are derived would orphan the nodes of every cluster. */
const idOfRds = '2f698f4b-b29f-b27d-cf9d-00e4e3747e3e'

const check = { http: 'http://db.example.com/', header: { Authorization: ['hunter2'] }, interval: '5s' }
const db = { name: 'db', port: 5432, check }
const rds = (fields: object = {}): Files => ({
  'conf/nodes.json': { nodes: [{ name: 'rds', address: 'db.example.com', services: [db], ...fields }] },
})
const none: Files = { 'conf/nodes.json': {} }
const nodeData = { node: 'rds', id: randomUUID(), address: '192.0.2.1', taggedAddresses: null, meta: null }
const info = {
  id: nodeData.id,
  name: 'rds',
  address: '192.0.2.1',
  ports: { raft: 0, lan: 0, wan: 0 },
  wanAddress: '',
  datacenter: 'dc1',
  build: '',
  server: false,
}
const mirror = mirrorNode({
  node: { ...nodeData, origin: 'http://192.0.2.9:8500' },
  put: { services: [], checks: [] },
  remove: { services: ['db'], checks: [] },
})

const contents = ({ catalog }: Datacenter): readonly string[] => [
  ...catalog.services.ofNode('rds').map(({ id, port }) => `${id}:${port}`),
  ...catalog.checks.ofNode('rds').map(({ id, status }) => `${id} ${status}`),
]

/** Writes without the guards, as a server of an earlier release does. */
const unguarded = ({ catalog }: Datacenter, write: Parameters<typeof drafted>[0]) => catalog.execute(drafted(write))

t.test('a node is written once, without the definitions of its checks, and edits retain their results', async t => {
  const dc = await openDatacenter(t)
  const fields = { meta: { a: '1' }, tagged_addresses: { wan: '192.0.2.7' }, locality: { region: 'eu', zone: 'a' } }
  const server = await dc.start(rds({ ...fields, check: { id: 'up', ttl: '1m', status: 'warning' } }))
  t.match(dc.catalog.nodes.find('rds'), {
    id: idOfRds,
    address: 'db.example.com',
    meta: fields.meta,
    taggedAddresses: fields.tagged_addresses,
    locality: fields.locality,
  })
  t.strictSame(contents(dc), ['db:5432', 'service:db critical', 'up warning'])
  t.notMatch((await dc.catalog.save()).entries.map(({ value }) => Buffer.from(value).toString()).join(), /hunter2/)
  await unguarded(dc, draft => {
    for (const one of dc.catalog.checks.ofNode('rds')) draft.putCheck({ ...one, status: 'passing', output: 'ok' })
  })
  const { revision } = dc.catalog
  await dc.run(3000)
  t.equal(dc.catalog.revision, revision)
  server.write(rds({ services: [{ ...db, port: 1, tags: ['a'], check: { tcp: 'db:1', interval: '9s' } }] }))
  await dc.run()
  t.strictSame(contents(dc), ['db:1', 'service:db passing'])
  t.match(dc.catalog.checks.get('rds', 'service:db'), { type: 'tcp', interval: '9s', output: 'ok', serviceTags: ['a'] })
  server.write(none)
  await dc.run(2500)
  t.strictSame([dc.catalog.nodes.find('rds'), contents(dc)], [undefined, []])
})

t.test('the API cannot change a declared node, and a change behind the guard is reverted', async t => {
  const dc = await openDatacenter(t)
  await dc.start(rds())
  const message = /^the node "rds" is declared at .*nodes.json:1: change it there$/i
  for (const command of [
    register({ node: 'RDS', address: '192.0.2.1' }),
    register({ node: 'rds', skipNodeUpdate: true, service: { name: 'x' } }),
    register({ node: 'renamed', id: idOfRds, address: '192.0.2.1' }),
    deregister({ node: 'rds' }),
    deregister({ node: 'rds', serviceId: 'db' }),
    deregister({ node: 'rds', checkId: 'service:db' }),
  ])
    await t.rejects(dc.catalog.execute(command), { status: 409, message })
  for (const id of [idOfRds, nodeData.id]) {
    const changes = { put: { services: [], checks: [] }, remove: { services: ['db'], checks: [] } }
    await t.rejects(dc.catalog.execute(syncNode({ node: { ...nodeData, id }, ...changes })), { status: 409, message })
  }
  const ops = ['set', 'delete'].flatMap((verb): TxnOp[] => [
    { kind: 'node', verb, index: 0, node: nodeData },
    { kind: 'service', verb, index: 0, node: 'rds', service: { name: 'db' } },
    { kind: 'check', verb, index: 0, check: { node: 'rds', id: 'service:db' } },
  ])
  t.match(await runTransaction(dc.catalog, ops), { errors: ops.map(() => ({ what: message })) })
  await unguarded(dc, draft => {
    for (const one of dc.catalog.services.ofNode('rds')) draft.putService({ ...one, port: 1 })
  })
  await dc.run()
  t.strictSame(contents(dc), ['db:5432', 'service:db critical'])
})

for (const [cause, command] of [
  ['an agent has this name', memberAlive({ info, tags: {} })],
  ['a node with this name is mirrored from Consul', mirror],
  ['a node with this name was registered through the API', register(nodeData)],
] as const)
  t.test(`a node is neither changed nor deleted if ${cause}`, async t => {
    const dc = await openDatacenter(t)
    await dc.catalog.execute<unknown>(command)
    const before = [dc.catalog.nodes.find('rds'), contents(dc)]
    const server = await dc.start(rds())
    t.strictSame(server.problems(), [`declared-rejected conf/nodes.json:1: the node "rds": ${cause}`])
    server.write(none)
    await dc.run(2500)
    t.strictSame([dc.catalog.nodes.find('rds'), contents(dc)], before)
  })

t.test('an agent that joins under a declared name replaces the node until it leaves', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start(rds({ check: { id: 'up', ttl: '1m' } }))
  await dc.catalog.execute(memberAlive({ info, tags: {} }))
  t.strictSame(contents(dc), ['serfHealth passing'])
  const { revision } = dc.catalog
  await dc.run(6000)
  t.strictSame([dc.catalog.revision, server.problems().length], [revision, 1])
  await dc.catalog.execute(memberLeft(info.id, hours(1)))
  await dc.run()
  t.strictSame([contents(dc), server.problems()], [['db:5432', 'service:db critical', 'up critical'], []])
})

t.test('a node that an earlier release handed to an agent is writable, and is not deleted', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start(rds())
  await unguarded(dc, draft => {
    draft.putNode(nodeData)
  })
  await dc.catalog.execute(deregister({ node: 'rds', serviceId: 'db' }))
  server.write(none)
  await dc.run(2500)
  t.strictSame([dc.catalog.nodes.find('rds')?.id, [...dc.catalog.origins.ids('node')]], [nodeData.id, []])
})

t.test('neither member reconciliation nor a mirror touches a declared node', async t => {
  const dc = await openDatacenter(t)
  await dc.start(rds())
  const { catalog, clock } = dc
  const before = catalog.nodes.find('rds')
  const deps = { catalog, clock, log: new RecordingLog(), countsAsAlive: () => true, reconnectTimeout: hours(1) }
  await reconcile(deps, new AbortController().signal)
  await catalog.execute(mirror)
  await catalog.execute(releaseNode('rds', true))
  t.strictSame([catalog.nodes.find('rds'), contents(dc)], [before, ['db:5432', 'service:db critical']])
})

t.test('a node whose origin was released is adopted again', async t => {
  const dc = await openDatacenter(t)
  const first = await dc.start(rds())
  const { created } = dc.catalog.nodes.find('rds') ?? {}
  await first.leave()
  await dc.catalog.execute(setOrigin('node', 'rds', undefined))
  const second = await dc.start(rds())
  t.strictSame([dc.catalog.nodes.find('rds')?.created, second.problems()], [created, []])
  await t.rejects(dc.catalog.execute(deregister({ node: 'rds' })), { status: 409, message: /is declared/ })
})

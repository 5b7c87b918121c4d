import t, { type Test } from 'tap'
import {
  adoptKeys,
  deregister,
  isLocalNode,
  kvAcquire,
  kvDelete,
  kvDeleteTree,
  kvPut,
  memberAlive,
  memberLeft,
  mirrorKeys,
  mirrorNode,
  register,
  releaseNode,
  runTransaction,
  setMirrorExclusions,
  startMirror,
  stopMirror,
  type CheckData,
  type TxnOp,
} from '../../../src/catalog/index.js'
import { hours } from '../../../src/lib/time/duration.js'
import { agentInfo } from '../../cluster/membership/samples.js'
import { addSession, checkData, kvData, nodeData, openCatalog, outcomeOf, raceWith } from '../samples.js'

const start = startMirror({ address: 'consul', prefixes: ['m/'], excluded: [] })
const exclude = (prefix: string) => setMirrorExclusions(() => [prefix])
const copyKeys = (...keys: readonly string[]) => mirrorKeys({ put: keys.map(key => kvData(key, 'consul')), remove: [] })
const copyNode = (node: string, checks: readonly CheckData[] = []) =>
  mirrorNode({
    node: nodeData({ node, address: '192.0.2.7', origin: 'consul' }),
    put: { services: [], checks },
    remove: { services: [], checks: [] },
  })

async function setup(t: Test) {
  const { catalog } = await openCatalog(t)
  const session = await addSession(catalog)
  const keys = () => Array.from(catalog.kv.below(''), ({ key, value }) => `${key}=${value.toString()}`)
  return { catalog, session, keys }
}

void t.test('mirrored keys are read-only, and no lock is acquired while the mirror starts', async t => {
  const { catalog, session, keys } = await setup(t)
  t.equal(await raceWith(catalog, kvAcquire(kvData('m/lock'), session), start), 'CATALOG_MIRRORED')
  await catalog.execute(copyKeys('m/a'))
  for (const write of [kvPut(kvData('m/a')), kvDelete('m/a'), kvDeleteTree('m/a'), kvDeleteTree('')])
    t.equal(await outcomeOf(catalog, write), 'CATALOG_MIRRORED')
  t.strictSame(keys(), ['m/a=consul'])
})

void t.test('the mirror writes no key of an excluded prefix, and deletes only its own copies', async t => {
  const { catalog, keys } = await setup(t)
  await catalog.execute(kvPut(kvData('m/own', 'muster')))
  await catalog.execute(start)
  await catalog.execute(copyKeys('m/gone', 'm/x/old', 'outside'))
  await raceWith(catalog, copyKeys('m/x/new'), exclude('m/x/'))
  await catalog.execute(mirrorKeys({ put: [], remove: ['m/gone', 'm/own', 'm/x/old'] }))
  t.strictSame(keys(), ['m/own=muster', 'm/x/old=consul'])
})

void t.test('adopting a copy does not undo a concurrent write to it', async t => {
  const { catalog, keys } = await setup(t)
  for (const command of [start, copyKeys('m/a'), stopMirror]) await catalog.execute<unknown>(command)
  await raceWith(catalog, adoptKeys(['m/a']), kvPut(kvData('m/a', 'muster')))
  t.strictSame(keys(), ['m/a=muster'])
})

void t.test('the mirror leaves alone a node that has an agent here or was registered here', async t => {
  const { catalog } = await setup(t)
  const agent = agentInfo('agent', '1')
  await catalog.execute(memberAlive({ info: agent, tags: {} }))
  await catalog.execute(deregister({ node: 'agent' }))
  for (const node of ['agent', 'n1', 'copy']) await catalog.execute(copyNode(node))
  t.strictSame(
    Array.from(catalog.nodes.all(), ({ node, address }) => `${node} ${address}`),
    ['copy 192.0.2.7', 'n1 192.0.2.1'],
  )
  t.equal(await outcomeOf(catalog, releaseNode('n1', true)), false)
  await catalog.execute(memberLeft(agent.id, hours(1)))
  t.strictSame(
    ['agent', 'copy'].map(node => isLocalNode(catalog, node)),
    [false, false],
  )
})

void t.test('a released node is deleted only if it is gone or had an agent', async t => {
  const { catalog } = await setup(t)
  const liveness = checkData({ node: 'agent', id: 'serfHealth' })
  for (const copy of [copyNode('external'), copyNode('gone'), copyNode('agent', [liveness])])
    await catalog.execute(copy)
  for (const node of ['external', 'gone', 'agent']) await catalog.execute(releaseNode(node, node === 'gone'))
  t.strictSame(
    Array.from(catalog.nodes.all(), ({ node }) => node),
    ['external', 'n1'],
  )
})

void t.test('a mirrored node is read-only while the mirror runs', async t => {
  const { catalog } = await setup(t)
  await catalog.execute(start)
  await catalog.execute(copyNode('copy'))
  t.equal(await outcomeOf(catalog, register({ node: 'copy', address: '192.0.2.2' })), 'CATALOG_MIRRORED')
  t.equal(await outcomeOf(catalog, deregister({ node: 'copy' })), 'CATALOG_MIRRORED')
  const ops: readonly TxnOp[] = [
    { kind: 'node', verb: 'delete', node: nodeData({ node: 'copy' }), index: 0 },
    { kind: 'service', verb: 'set', node: 'copy', service: { name: 'web' }, index: 0 },
    { kind: 'check', verb: 'set', check: { node: 'copy', id: 'up' }, index: 0 },
  ]
  for (const op of ops) t.match(JSON.stringify(await runTransaction(catalog, [op])), /mirrored/i, op.kind)
  await catalog.execute(stopMirror)
  await catalog.execute(deregister({ node: 'copy' }))
  t.equal(catalog.nodes.find('copy'), undefined)
})

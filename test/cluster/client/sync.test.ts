import t from 'tap'
import type { CheckData, ServiceData, SyncRequest } from '../../../src/catalog/index.js'
import { remoteSyncTarget } from '../../../src/cluster/index.js'
import { checkData, nodeData, serviceData } from '../../catalog/samples.js'

const ids = (count: number): string[] => Array.from({ length: count }, (_, i) => `e${i}`)

/** Returns, for each RPC, the numbers of services and checks that it writes and of those that it removes. */
async function rpcsOf(services: ServiceData[], checks: CheckData[], remove = { services: ids(0), checks: ids(0) }) {
  const sizes: number[][] = []
  const call = (_method: string, body: unknown) => {
    const { put, remove } = body as SyncRequest
    sizes.push([put.services, put.checks, remove.services, remove.checks].map(({ length }) => length))
    return Promise.resolve({ refused: [] })
  }
  await remoteSyncTarget({ call }).write({ node: nodeData({ node: 'n1' }), put: { services, checks }, remove }, '')
  return sizes
}

t.test('a client agent splits a large sync into RPCs of 1,000 entries, each service with its checks', async t => {
  t.strictSame(await rpcsOf([], []), [[0, 0, 0, 0]], 'the node entry alone')
  const services = ids(1200).map(id => serviceData({ id }))
  const checks = ids(1200).map(id => checkData({ id, serviceId: id, output: '' }))
  t.strictSame(await rpcsOf(services, checks, { services: ids(600), checks: ids(1400) }), [
    [500, 500, 0, 0],
    [500, 500, 0, 0],
    [200, 200, 600, 400],
    [0, 0, 0, 1000],
  ])
})

t.test('a client agent sends fewer checks per sync RPC if their output is long', async t => {
  const checks = ids(300).map(id => checkData({ id, serviceId: id, output: 'x'.repeat(3 * 4096) }))
  t.strictSame(await rpcsOf([], checks), [
    [0, 250, 0, 0],
    [0, 50, 0, 0],
  ])
})

t.test('a client agent sends fewer services per sync RPC if they are large', async t => {
  const services = ids(300).map(id => serviceData({ id, tags: ['x'.repeat(3 * 4096)] }))
  t.strictSame(await rpcsOf(services, []), [
    [250, 0, 0, 0],
    [50, 0, 0, 0],
  ])
})

import t from 'tap'
import { pushNode, type CheckData, type ServiceData } from '../../src/catalog/index.js'
import { checkData, nodeData, openCatalog, serviceData, uuid } from './samples.js'

const node = nodeData({ node: 'n1', id: uuid('a') })
const request = (services: ServiceData[], checks: CheckData[], more = {}) => ({
  node,
  put: { services, checks },
  remove: { services: [], checks: [] },
  ...more,
})
const web = serviceData({ id: 'web' })
const up = checkData({ id: 'up', serviceId: 'web' })

t.test('when anti-entropy renames a service, all its checks get the name, even those not in the sync', async t => {
  const { catalog } = await openCatalog(t)
  const other = checkData({ id: 'other', serviceId: 'web' })
  await pushNode(catalog, request([web], [up, other]))
  await pushNode(catalog, request([{ ...web, name: 'shop' }], [{ ...other, status: 'critical' }]))
  t.strictSame(
    catalog.checks.ofService('shop').map(({ id, status }) => `${id} ${status}`),
    ['other critical', 'up passing'],
  )
})

t.test('an anti-entropy sync that both writes and removes an unchanged service or check is a no-op', async t => {
  const { catalog } = await openCatalog(t)
  await pushNode(catalog, request([web], [up]))
  const { writes } = await pushNode(catalog, request([web], [up], { remove: { services: ['web'], checks: ['up'] } }))
  t.equal(writes, 0)
})

t.test(
  'an anti-entropy sync with skipNodeUpdate creates a missing node, but does not change an existing one',
  async t => {
    const { catalog } = await openCatalog(t)
    for (const address of ['192.0.2.7', '192.0.2.8'])
      await pushNode(catalog, request([], [], { node: { ...node, address }, skipNodeUpdate: true }))
    t.equal(catalog.nodes.find('n1')?.address, '192.0.2.7')
  },
)

t.test(
  "an anti-entropy sync stores its entries under the agent's node, and truncates very long check output",
  async t => {
    const { catalog } = await openCatalog(t)
    const output = 'x'.repeat(2_000_000)
    await pushNode(catalog, request([{ ...web, node: 'n2' }], [{ ...up, node: 'n2', output }]))
    t.ok(catalog.services.get('n1', 'web'))
    t.ok(catalog.checks.get('n1', 'up')!.output.length < output.length)
  },
)

t.test('an anti-entropy sync that exceeds the limit of one transaction continues until all is written', async t => {
  const { catalog } = await openCatalog(t)
  const before = catalog.revision
  const services = ['a', 'b', 'c', 'd', 'e'].map(id => serviceData({ id }))
  const { writes, revision } = await pushNode(catalog, request(services, []), { writes: 2, bytes: Infinity })
  t.strictSame([writes, revision - before, catalog.services.ofNode('n1').length], [6, 3, 5])
})

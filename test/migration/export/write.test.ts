import t, { type Test } from 'tap'
import { copyOfConsulNode } from '../../../src/migration/export/node-copy.js'
import { nodeUpdate } from '../../../src/migration/export/operations.js'
import { CopyWriter } from '../../../src/migration/export/write.js'
import { RecentConsul } from '../recent-consul.js'

const Meta = { 'muster-cluster-id': 'own' }
const many = (length: number, row: (id: string) => object) => Array.from({ length }, (_, at) => row(`x${at}`))
const services = many(200, ID => ({ ID, Service: 'web' }))

async function open(t: Test) {
  const consul = await RecentConsul.start(t)
  const context = {
    consul: { address: consul.address, token: '', caCert: '' },
    clusterId: 'own',
    closed: new AbortController().signal,
  }
  const write = (nodes: readonly object[], exists = false) => {
    const existing = exists ? { entry: {}, content: copyOfConsulNode({ Meta }) } : undefined
    const updates = nodes.flatMap(node => nodeUpdate(copyOfConsulNode({ Node: 'a', Meta, ...node }), existing) ?? [])
    return new CopyWriter().write(updates, context)
  }
  return { consul, write }
}

void t.test('a node of any size is written at once, and a failing instance never passes in between', async t => {
  for (const ServiceID of ['', 'x0']) {
    const { consul, write } = await open(t)
    const Checks = many(150, CheckID => ({ CheckID, ServiceID, Status: CheckID === 'x149' ? 'critical' : 'passing' }))
    consul.beforeResponse = () => void t.ok(consul.nodes.get('a')?.Checks.some(({ Status }) => Status === 'critical'))
    t.strictSame(await write([{ Services: services, Checks }]), [])
    t.strictSame([consul.nodes.get('a')?.Services.length, consul.nodes.get('a')?.Checks.length], [200, 150])
    t.strictSame(consul.requests, Array(6).fill('txn'))
  }
})

void t.test('the writes stop when a Consul agent takes the node over, also for a new leader', async t => {
  const { consul, write } = await open(t)
  consul.beforeResponse = () => void consul.setNode({ Node: 'a', ID: 'agent', Meta })
  for (const exists of [false, true]) {
    await write([{ Services: services }], exists)
    t.strictSame([consul.nodes.get('a')?.entry.ID, consul.nodes.get('a')?.Services.length], ['agent', 63])
  }
  t.equal(consul.count('txn'), 2)
})

void t.test('a service that is too large for Consul holds up nothing else', async t => {
  const { consul, write } = await open(t)
  const Services = [{ ID: 'large', Service: 'web', Tags: ['x'.repeat(600_000)] }, ...services]
  t.match(await write([{ Services }, { Node: 'b' }]), [{ node: 'a', reason: /returned 413/ }])
  t.strictSame([consul.nodes.get('a')?.Services.length, consul.nodes.has('b')], [200, true])
})

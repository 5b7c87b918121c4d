import t, { type Test } from 'tap'
import { memberAlive } from '../../../../src/catalog/index.js'
import { Investigator } from '../../../../src/cluster/membership/probes/investigator.js'
import { probeMethods, proofOfLife } from '../../../../src/cluster/membership/probes/probe-messages.js'
import { sealReport } from '../../../../src/cluster/membership/probes/sealed-report.js'
import { unreachable } from '../../../../src/cluster/rpc/unreachable.js'
import { MusterError } from '../../../../src/lib/errors.js'
import { openCatalog } from '../../../catalog/samples.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { agentInfo, serverInfo, uuid } from '../samples.js'

const keyOf = (digit: string): string => `key of ${digit}`
const reportOf = (digit: string) => ({ checks: [[`check of ${digit}`, '', 'critical'] as const] })

/**
 * Investigates the suspects 1, 2 and 3, which only a witness can reach.
 * @param responders the member whose response the witness relays for each suspect, or '' for none
 */
async function investigate(t: Test, responders: readonly string[]) {
  const clock = new FakeClock()
  const { catalog } = await openCatalog(t)
  for (const digit of ['1', '2', '3', 'f'])
    await catalog.execute(memberAlive({ info: agentInfo(`c${digit}`, digit), tags: {}, probeKey: keyOf(digit) }))
  const call = (address: string, method: string, body: unknown): Promise<unknown> => {
    if (method !== probeMethods.witness.name) return Promise.reject(unreachable(address, false, new Error('no route')))
    const { nonce } = body as { readonly nonce: string }
    return Promise.resolve({
      proofs: responders.map(digit => digit && proofOfLife(keyOf(digit), nonce)),
      reports: responders.map(digit => digit && sealReport(keyOf(digit), nonce, reportOf(digit))),
    })
  }
  const reports = new Map<string, unknown>()
  const investigator = new Investigator({
    catalog,
    agents: {
      receivesHeartbeats: () => false,
      lastHeartbeatAt: () => undefined,
      lastHeartbeats: () => [{ id: uuid('f'), at: 0 }],
    },
    overload: { wasOverloadedWithin: () => false },
    otherServers: () => [],
    client: { call },
    agentRpc: { call },
    hostResponds: () => Promise.resolve(false),
    onStatusReport: (id, report) => reports.set(id, report),
    clock,
  })
  const findings = await investigator.investigate(['1', '2', '3'].flatMap(one => catalog.members.get(uuid(one)) ?? []))
  return { findings, reports }
}

void t.test("a witness's proofs and status reports count for each suspect that it has reached", async t => {
  const { findings, reports } = await investigate(t, ['', '2', '3'])
  t.strictSame(findings, ['dead', 'reached', 'reached'])
  t.strictSame(reports, new Map(['2', '3'].map(digit => [uuid(digit), reportOf(digit)])))
})

void t.test("a proof with another member's key does not count for a suspect", async t => {
  const { findings, reports } = await investigate(t, ['1', '1', 'f'])
  t.strictSame(findings, ['reached', 'dead', 'dead'])
  t.strictSame([...reports.keys()], [uuid('1')])
})

void t.test('a server that is still starting is no evidence that the network of the servers works', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(memberAlive({ info: agentInfo('c1', '1'), tags: {}, probeKey: keyOf('1') }))
  const investigator = new Investigator({
    catalog,
    agents: { receivesHeartbeats: () => false, lastHeartbeatAt: () => undefined, lastHeartbeats: () => [] },
    overload: { wasOverloadedWithin: () => false },
    otherServers: () => [serverInfo('s2', 'b')],
    client: { call: () => Promise.reject(new MusterError('CLUSTER_UNKNOWN_METHOD', 'it is starting')) },
    agentRpc: { call: address => Promise.reject(unreachable(address, false, new Error('no route'))) },
    hostResponds: () => Promise.resolve(false),
    onStatusReport: () => undefined,
    clock: new FakeClock(),
  })
  t.strictSame(await investigator.investigate(catalog.members.all()), ['inconclusive'])
})

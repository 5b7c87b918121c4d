import t, { type Test } from 'tap'
import { ServerPool, serverFeed } from '../../../src/cluster/index.js'
import type { RpcCallOptions } from '../../../src/cluster/rpc/index.js'
import { PeerHealth } from '../../../src/cluster/rpc/peer-health.js'
import { canceledError } from '../../../src/cluster/rpc/unreachable.js'
import { memberMethods } from '../../../src/cluster/membership/membership-messages.js'
import { timingsOf } from '../../../src/cluster/timings.js'
import { pause } from '../../../src/lib/async/pause.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { serverInfo } from '../membership/samples.js'

/** An agent that has just returned to its preferred server, while its event poll is open to the other server. */
async function returned(t: Test, members: number) {
  const clock = new FakeClock()
  const log = new RecordingLog()
  const timings = timingsOf(members)
  const stale = new Set<string>()
  const polls: string[] = []
  const call = async (address: string, method: string, _body: unknown, { signal }: RpcCallOptions) => {
    if (method !== 'event/since') return { age: stale.has(address) ? 5000 : 0 }
    polls.push(address)
    await pause(clock, 55_000, signal)
    polls.splice(polls.indexOf(address), 1)
    if (signal?.aborted === true) throw canceledError
    return { revision: clock.monotonic(), events: [] }
  }
  const health = () => new PeerHealth(clock, () => timings)
  const rpc = { call, timings, health, longPollAddresses: () => polls, interrupt: () => undefined }
  const initial = [1, 2].map(at => serverInfo(`s${at}`, `s${at}`, { address: `10.0.0.${at}` }))
  const pool = new ServerPool({ agentId: 'c1', initial, rpc: rpc as never, clock, random: () => 0.5, log })
  const [preferred = '', other = ''] = pool.selector.addresses()
  stale.add(preferred)
  pool.selector.start()
  await clock.advance(1000)
  stale.clear()
  const subscription = serverFeed({
    call: (method, body, options) => pool.call(method, body, options),
    backOff: (failures, signal) => pool.selector.backOff(failures, signal),
    node: 'c1',
    clock,
    log,
  }).subscribe(() => undefined)
  t.teardown(() => {
    subscription.close()
  })
  while (pool.selector.addresses()[0] !== preferred) await clock.advance(1000)
  const sendHeartbeat = async (): Promise<void> => {
    await pool.call(memberMethods.heartbeat.name, {})
    await clock.advance(0)
  }
  return { clock, log, polls, preferred, other, subscription, sendHeartbeat }
}

void t.test('in a large cluster, the event poll moves to the server that has accepted a heartbeat', async t => {
  const { clock, log, polls, preferred, other, subscription, sendHeartbeat } = await returned(t, 2500)
  t.strictSame(polls, [other], 'the previous server still holds the lease, so the poll stays open')
  await sendHeartbeat()
  t.strictSame([polls, log.messages('debug')], [[preferred], []])
  subscription.close()
  await clock.advance(0)
  t.strictSame(polls, [])
})

void t.test('in a small cluster, the event poll stays, because the lease is already the shortest', async t => {
  const { polls, other, sendHeartbeat } = await returned(t, 3)
  await sendHeartbeat()
  t.strictSame(polls, [other])
})

import t from 'tap'
import { HeartbeatSender } from '../../../src/cluster/client/heartbeats.js'
import { pause } from '../../../src/lib/async/pause.js'
import { FakeClock } from '../../support/fake-clock.js'

t.test('a changed report is sent early, but neither in a flood nor during a retry delay', async t => {
  const clock = new FakeClock()
  const sent: unknown[] = []
  let isDown = false
  const pool = {
    timings: {},
    replace: () => undefined,
    selector: { backOff: () => pause(clock, 5000) },
    call: async (_method: string, { newRevisions = [] }: { readonly newRevisions?: readonly object[] }) => {
      sent.push(newRevisions)
      await pause(clock, 100)
      if (isDown) throw new Error('down')
      return {
        ttl: 30_000,
        every: 10_000,
        dueIn: 10_000,
        servers: [],
        datacenters: [],
        membersRevision: 1,
        peers: [],
        memberCounts: { members: 1, failed: 0, left: 0 },
      }
    },
  }
  const ignore = () => undefined
  const callbacks = { message: () => ({}), onResponse: ignore, onFailure: ignore }
  const sender = new HeartbeatSender({ pool, clock, random: () => 0, log: { warn: ignore }, ...callbacks } as never)
  const sentWithin = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 50) await clock.advance(50)
    return sent.splice(0)
  }
  void sender.start()
  await sentWithin(2000)
  const a = { running: 'a' }
  const b = { running: 'b' }
  const c = { running: 'c' }
  sender.reportSoon([a])
  t.strictSame(await sentWithin(50), [[a]])
  sender.reportSoon([b])
  t.strictSame(await sentWithin(900), [], 'one is in flight, and then a tenth of the interval must pass')
  t.strictSame(await sentWithin(3000), [[b]])
  isDown = true
  sender.reportSoon([c])
  await sentWithin(500)
  isDown = false
  sender.reportSoon()
  t.strictSame(await sentWithin(4000), [])
  t.strictSame(await sentWithin(12_000), [[c], []], 'a revision is repeated until a server has accepted it')
})

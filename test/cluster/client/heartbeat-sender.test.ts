import t from 'tap'
import { HeartbeatSender } from '../../../src/cluster/client/heartbeats.js'
import { shortestTimings } from '../../../src/cluster/timings.js'
import type { AbortSignalLike } from '../../../src/lib/async/light-signal.js'
import { pause } from '../../../src/lib/async/pause.js'
import { MusterError } from '../../../src/lib/errors.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'

interface Sent {
  readonly at: number
  readonly timeout: number
  readonly body: Readonly<Record<string, unknown>>
}

const down = new Error('down')
const rejection = (code: string, status: number): MusterError => new MusterError(code, code, { status, hint: 'a hint' })

/** A sender whose server responds after `server.delay`. Its backoff is one second for each failure, plus one. */
function sending() {
  const clock = new FakeClock()
  const log = new RecordingLog()
  const server: { delay: number; error?: Error; dueIn?: number } = { delay: 100, dueIn: 10_000 }
  const sent: Sent[] = []
  const calls: string[] = []
  const pool = {
    timings: shortestTimings,
    expectsDelay: false,
    replace: (_servers: unknown, ttl: number) => calls.push(`lease ${ttl}`),
    selector: {
      backOff: (failures: number, signal: AbortSignalLike, { isUrgent = false }) =>
        pause(clock, isUrgent ? failures * 1000 : Infinity, signal),
    },
    call: async (_method: string, body: Sent['body'], options: { timeout: number; signal: AbortSignal }) => {
      const { delay, error, dueIn } = server
      const membersRevision = sent.push({ at: clock.monotonic(), timeout: options.timeout, body })
      await pause(clock, delay, options.signal)
      options.signal.throwIfAborted()
      if (error !== undefined) throw error
      const lists = { servers: [], datacenters: [], peers: [] }
      return {
        ttl: 30_000,
        every: 10_000,
        membersRevision,
        ...lists,
        dueIn,
        memberCounts: { members: 1, failed: 0, left: 0 },
      }
    },
  }
  const sender = new HeartbeatSender({
    pool,
    clock,
    log,
    random: () => 0.25,
    message: () => ({}),
    onResponse: (_response: unknown, reconnected: boolean) => calls.push(reconnected ? 'reconnected' : 'response'),
    onFailure: (failingMs: number) => calls.push(`failing for ${failingMs}`),
  } as never)
  const advanceTo = (at: number): Promise<void> => clock.advance(at - clock.monotonic())
  const times = (): readonly number[] => sent.map(({ at }) => at)
  return { sender, clock, log, server, pool, sent, calls, advanceTo, times }
}

void t.test('the server sets the time of the next heartbeat', async t => {
  const { sender, server, sent, calls, advanceTo, times } = sending()
  void sender.start()
  t.strictSame([sender.connected, sender.failure, sender.lastResponseAt], [false, undefined, undefined])
  await advanceTo(1000)
  t.strictSame([sender.connected, sender.lastResponseAt], [true, 1_000_000_100])
  server.dueIn = 9500
  await advanceTo(11_000)
  server.dueIn = 0
  await advanceTo(19_950)
  t.strictSame(times(), [0, 10_100, 19_700, 19_900])
  t.strictSame(calls.slice(0, 4), ['lease 30000', 'reconnected', 'lease 30000', 'response'])
  t.strictSame(
    sent.map(({ body }) => body.members),
    [0, 1, 2, 3],
  )
})

void t.test('when its server stops responding, the sender backs off until a heartbeat succeeds', async t => {
  const { sender, server, log, calls, advanceTo, times } = sending()
  void sender.start()
  await advanceTo(1000)
  server.error = down
  calls.length = 0
  await advanceTo(16_000)
  t.strictSame([sender.connected, sender.lastResponseAt], [false, 1_000_000_100])
  t.strictSame(sender.failure, { reason: 'down', hint: undefined, isDenied: false, isNameTaken: false })
  t.strictSame(calls.splice(0), ['failing for 100', 'failing for 2200', 'failing for 5300'])
  t.equal(log.messages('warn').length, 1)
  delete server.error
  await advanceTo(20_000)
  t.strictSame([sender.connected, sender.failure], [true, undefined])
  server.error = down
  await advanceTo(31_650)
  t.strictSame(times(), [0, 10_100, 12_200, 15_300, 19_400, 29_500, 31_600])
  t.strictSame(calls, ['lease 30000', 'reconnected', 'failing for 100'])
  t.equal(log.messages('warn').length, 2, 'a new outage is logged again')
})

void t.test('the start fails only if a server rejects the agent permanently', async t => {
  const nameTaken = rejection('CLUSTER_NAME_TAKEN', 409)
  for (const error of [nameTaken, down, rejection('ACL_DENIED', 403), rejection('CLUSTER_ID_CLONED', 409)]) {
    const { sender, server, advanceTo } = sending()
    server.error = error
    const [thrown] = await Promise.all([sender.start().catch((thrown: unknown) => thrown), advanceTo(100)])
    t.equal(thrown, error === nameTaken ? error : undefined, error.message)
    t.equal(sender.failure?.isNameTaken, error === nameTaken)
  }
})

void t.test('a denied heartbeat has a hint about the agent token', async t => {
  const { sender, server, advanceTo } = sending()
  server.error = rejection('ACL_DENIED', 403)
  await Promise.all([sender.start(), advanceTo(100)])
  t.match(sender.failure, { isDenied: true, hint: /^a hint; check acl\.tokens\.agent/ })
})

void t.test('a clone reports that it is one, through other failures, until a heartbeat succeeds', async t => {
  const { sender, server, sent, advanceTo } = sending()
  const cloned = rejection('CLUSTER_ID_CLONED', 409)
  server.error = cloned
  void sender.start()
  server.error = down
  await advanceTo(3000)
  t.equal(sender.conflict, cloned)
  delete server.error
  await advanceTo(16_000)
  t.equal(sender.conflict, undefined)
  t.strictSame(
    sent.map(({ body }) => body.isClone),
    [undefined, true, true, undefined],
  )
})

void t.test('a new server ends the backoff, and a lost connection ends the regular wait', async t => {
  const { sender, server, advanceTo, times } = sending()
  void sender.start()
  await advanceTo(1000)
  sender.sendSoon()
  await advanceTo(2000)
  server.error = down
  sender.sendAfterDisconnect()
  await advanceTo(2500)
  sender.sendAfterDisconnect()
  await advanceTo(3000)
  sender.sendSoon()
  await advanceTo(6500)
  t.strictSame(times(), [0, 2250, 3000, 6100])
})

for (const [delay, expected] of [
  [100, [0, 10_100]],
  [1000, [0, 10_100, 11_100]],
] as const)
  void t.test(`if a connection is lost during a heartbeat of ${delay} ms, ${expected.length} are sent`, async t => {
    const { sender, server, advanceTo, times } = sending()
    void sender.start()
    server.delay = delay
    await advanceTo(10_100)
    sender.sendAfterDisconnect()
    await advanceTo(10_500)
    if (delay > 400) sender.sendAfterDisconnect()
    await advanceTo(20_000)
    t.strictSame(times(), expected)
  })

void t.test('a server that expects a delay gets no early report, and a whole lease to respond', async t => {
  const { sender, pool, sent, advanceTo } = sending()
  void sender.start()
  pool.expectsDelay = true
  sender.reportSoon()
  await advanceTo(2000)
  sender.reportSoon(Array.from({ length: 20 }, (_, number) => ({ number })))
  await advanceTo(11_000)
  t.strictSame(
    sent.map(({ at, timeout }) => `${at}: ${timeout}`),
    ['0: 2500', '10100: 8000'],
  )
  t.strictSame(
    sent[1]?.body.newRevisions,
    Array.from({ length: 16 }, (_, number) => ({ number: number + 4 })),
  )
})

void t.test('a changed report never delays a heartbeat', async t => {
  const { sender, server, advanceTo, times } = sending()
  server.dueIn = 500
  void sender.start()
  await advanceTo(200)
  sender.reportSoon()
  await advanceTo(650)
  t.strictSame(times(), [0, 600])
})

void t.test('each join sends a heartbeat in turn until one succeeds, and waits for the outcome', async t => {
  const { sender, server, clock, advanceTo, times } = sending()
  server.error = down
  void sender.start()
  await advanceTo(500)
  const joins = Array.from({ length: 3 }, () => sender.sendNow().then(() => clock.monotonic()))
  await advanceTo(550)
  delete server.error
  await advanceTo(5000)
  await sender.sendNow()
  t.strictSame(await Promise.all(joins), [600, 700, 700])
  t.strictSame(times(), [0, 500, 600])
})

void t.test('a join does not wait for the first heartbeat, which may have gone to a server that is gone', async t => {
  const { sender, server, advanceTo, times } = sending()
  server.delay = 2500
  void sender.start()
  await advanceTo(500)
  server.delay = 100
  await Promise.all([sender.sendNow(), advanceTo(600)])
  t.strictSame([sender.connected, times()], [true, [0, 500]])
})

for (const [delay, error, stoppedAt, hasFailure] of [
  [1000, undefined, 11_100, false],
  [1000, down, 11_100, true],
  [60_000, undefined, 12_600, false],
] as const)
  void t.test(
    `a stop waits briefly for a heartbeat that ${error ? 'fails' : 'succeeds'} after ${delay} ms`,
    async t => {
      const { sender, server, clock, calls, advanceTo, times } = sending()
      void sender.start()
      Object.assign(server, { delay, error })
      await advanceTo(10_100)
      calls.length = 0
      const stopped = sender.stop().then(() => clock.monotonic())
      await advanceTo(20_000)
      sender.sendSoon()
      sender.sendAfterDisconnect()
      sender.reportSoon()
      await sender.sendNow()
      await advanceTo(100_000)
      t.strictSame([await stopped, sender.failure !== undefined], [stoppedAt, hasFailure])
      t.strictSame([times(), calls.filter(call => !call.startsWith('lease')), clock.pending], [[0, 10_100], [], 0])
    },
  )

void t.test('a canceled heartbeat is no failure, and the heartbeat behind it is not sent', async t => {
  const { sender, server, advanceTo, times } = sending()
  void sender.start()
  server.delay = 60_000
  await advanceTo(10_100)
  sender.sendAfterDisconnect()
  await advanceTo(11_000)
  sender.cancel()
  await sender.stop()
  await advanceTo(100_000)
  t.strictSame([sender.connected, times()], [true, [0, 10_100]])
})

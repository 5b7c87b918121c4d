import assert from 'node:assert/strict'
import t from 'tap'
import { mayStart } from '../../../../src/store/etcd/supervisor/state-machine/next.js'
import { SupervisorRunner } from '../../../../src/store/etcd/supervisor/state-machine/runner.js'
import { backOff } from '../../../../src/store/etcd/supervisor/state-machine/timing.js'
import { FakeClock } from '../../../support/fake-clock.js'
import fc from '../../../support/fast-check.js'
import { FakeEtcds } from './support/fake-etcds.js'

/** A supervisor with fake etcd processes and a fake clock. `left` processes remain from a previous agent. */
function opened(left = 0) {
  const etcds = new FakeEtcds(left)
  const clock = new FakeClock()
  const runner = new SupervisorRunner(etcds, clock)
  /** Completes these pending effects successfully, in order. */
  const complete = async (...whats: readonly Parameters<FakeEtcds['complete']>[0][]): Promise<void> => {
    for (const what of whats) {
      etcds.complete(what)
      await clock.advance(0)
    }
  }
  /** Tracks a promise: `value` is 'pending', 'done' or the rejection. */
  const outcome = (promise: Promise<void>): { value: unknown } => {
    const seen = { value: 'pending' as unknown }
    promise.then(
      () => {
        seen.value = 'done'
      },
      (error: unknown) => {
        seen.value = error
      },
    )
    return seen
  }
  return { etcds, clock, runner, complete, outcome }
}

/** A supervisor whose etcd is running, with a current peer URL in the member list. */
async function running() {
  const all = opened()
  const start = all.runner.start({ how: 'bootstrap' })
  await all.complete('open', 'launch', 'isUp', 'servesClients', 'readMembers')
  await start
  return all
}

t.test('the supervisor starts etcd, polls it less often once its membership is stable, and stops it', async t => {
  const { etcds, clock, runner, complete, outcome } = opened()
  const start = outcome(runner.start({ how: 'bootstrap' }))
  await complete('open', 'launch')
  etcds.complete('isUp', false)
  await clock.advance(49)
  t.equal(etcds.waits, '')
  await clock.advance(1)
  t.equal(etcds.waits, 'isUp', 'probed again after 50 ms')
  t.equal(start.value, 'pending')
  await complete('isUp')
  t.equal(start.value, 'done')
  etcds.complete('servesClients', false)
  await clock.advance(0)
  t.equal(etcds.waits, 'readPeers', 'the peer port is probed while the client API does not respond')
  etcds.complete('readPeers', false)
  await clock.advance(50)
  await complete('servesClients')
  t.strictSame(etcds.states, ['starting', 'running'])
  etcds.complete('readMembers', false)
  await clock.advance(300)
  await complete('servesClients', 'readMembers')
  await clock.advance(1999)
  t.equal(etcds.waits, '', 'a stable etcd is polled every 2 s')
  await clock.advance(1)
  t.equal(etcds.waits, 'servesClients')

  const stop = outcome(runner.stop())
  t.strictSame(etcds.signals, [], 'the members are read once more')
  await complete('readMembers')
  t.strictSame(etcds.signals, ['SIGTERM'])
  t.equal(stop.value, 'pending')
  etcds.crash(etcds.ours[0] ?? 0, { code: 0 })
  await clock.advance(0)
  t.equal(stop.value, 'done')
  t.strictSame(etcds.states, ['starting', 'running', 'stopped'])
  t.equal(etcds.isHeld, false)
  t.equal(clock.pending, 0)
  t.strictSame(etcds.reports, [])
})

t.test('an etcd that ignores SIGTERM is killed after 3 s', async t => {
  const { etcds, clock, runner, outcome } = await running()
  const stop = outcome(runner.stop())
  await clock.advance(999)
  t.strictSame(etcds.signals, [])
  await clock.advance(1)
  t.strictSame(etcds.signals, ['SIGTERM'])
  await clock.advance(2999)
  t.strictSame(etcds.signals, ['SIGTERM'])
  await clock.advance(1)
  t.strictSame(etcds.signals, ['SIGTERM', 'SIGKILL'])
  t.equal(stop.value, 'done')
})

t.test('the etcd restart delay doubles with each crash up to 10 s, and resets after a minute of uptime', async t => {
  const { etcds, clock, complete } = await running()
  const waits: number[] = []
  for (let round = 0; round < 9; round++) {
    etcds.crash(etcds.ours[0] ?? 0)
    await clock.advance(0)
    const from = clock.monotonic()
    while (etcds.waits !== 'launch' && clock.monotonic() - from < 20_000) await clock.advance(50)
    waits.push(clock.monotonic() - from)
    await complete('launch')
    etcds.pending.length = 0
  }
  t.strictSame(waits, [100, 200, 400, 800, 1600, 3200, 6400, 10_000, 10_000])
  t.equal(etcds.restarts, 9)
  await clock.advance(backOff.resetAfterMs + 1)
  etcds.crash(etcds.ours[0] ?? 0)
  await clock.advance(100)
  t.equal(etcds.waits, 'launch')
})

t.test('the supervisor ignores a late probe result of a crashed etcd after starting a new process', async t => {
  const { etcds, clock, runner, complete } = await running()
  await clock.advance(2000)
  t.equal(etcds.waits, 'servesClients')
  etcds.crash(etcds.ours[0] ?? 0)
  await clock.advance(100)
  t.equal(etcds.waits, 'servesClients launch')
  etcds.complete('launch')
  await clock.advance(0)
  t.equal(etcds.waits, 'servesClients servesClients')
  await complete('servesClients')
  t.equal(etcds.waits, 'servesClients')
  t.match(runner.phase, { kind: 'up', hasServed: false })
  await complete('servesClients')
  t.equal(etcds.waits, 'readMembers')
  t.match(runner.phase, { kind: 'up', hasServed: true })
})

t.test('a failed etcd restart is retried every 10 s, as long as its data directory exists', async t => {
  const { etcds, clock } = await running()
  const failLaunch = async (): Promise<void> => {
    etcds.pending.splice(0)[0]?.fail?.()
    await clock.advance(0)
  }
  etcds.crash(etcds.ours[0] ?? 0)
  await clock.advance(100)
  await failLaunch()
  await clock.advance(9_999)
  t.equal(etcds.waits, '')
  await clock.advance(1)
  t.equal(etcds.waits, 'launch')
  etcds.hasData = false
  await failLaunch()
  t.strictSame(etcds.states.slice(-2), ['restarting', 'failed'])
  t.strictSame(
    etcds.reports.map(({ what }) => what),
    ['crashed', 'relaunch-failed', 'relaunch-failed'],
  )
  t.equal(clock.pending, 0)
})

t.test('stopping etcd during its start rejects the start and stops any launched process', async t => {
  const early = opened()
  const start = early.outcome(early.runner.start({ how: 'bootstrap' }))
  const stops = [early.outcome(early.runner.stop()), early.outcome(early.runner.stop())]
  await early.complete('open')
  t.strictSame(start.value, { why: 'stopped' })
  t.strictSame(
    stops.map(({ value }) => value),
    ['done', 'done'],
  )
  t.strictSame(early.etcds.launches, [])

  const late = opened()
  const launched = late.outcome(late.runner.start({ how: 'bootstrap' }))
  await late.complete('open')
  const stop = late.outcome(late.runner.stop())
  await late.complete('launch')
  t.strictSame(late.etcds.signals, ['SIGTERM'])
  late.etcds.crash(late.etcds.ours[0] ?? 0, { signal: 'SIGTERM' })
  await late.clock.advance(0)
  t.match(launched.value, { why: 'exited', cause: { reason: 'it was terminated by SIGTERM' } })
  t.equal(stop.value, 'done')
  t.strictSame(late.etcds.states, ['starting', 'stopped'])
})

t.test('stopping the supervisor from its state-change callback cancels the pending etcd restart', async t => {
  const { etcds, clock, runner, outcome } = await running()
  let stop: { value: unknown } | undefined
  etcds.stateChanged = state => {
    if (state === 'restarting') stop = outcome(runner.stop())
  }
  etcds.crash(etcds.ours[0] ?? 0)
  await clock.advance(0)
  t.equal(stop?.value, 'done')
  await clock.advance(60_000)
  t.strictSame(etcds.launches, ['bootstrap'])
})

/** A random event. `at` selects one of the pending effects or running processes. */
type Step =
  | { readonly step: 'start'; readonly how: 'bootstrap' | 'restart' }
  | { readonly step: 'stop' | 'moved' | 'displace' }
  | { readonly step: 'succeed'; readonly at: number; readonly yes: boolean }
  | { readonly step: 'fail' | 'crash'; readonly at: number }
  | { readonly step: 'wait'; readonly ms: number }

const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 2, arbitrary: fc.record({ step: fc.constant('start'), how: fc.constantFrom('bootstrap', 'restart') }) },
  { weight: 2, arbitrary: fc.record({ step: fc.constant('stop') }) },
  { weight: 16, arbitrary: fc.record({ step: fc.constant('succeed'), at: fc.nat(3), yes: fc.nat(3).map(n => n > 0) }) },
  { weight: 2, arbitrary: fc.record({ step: fc.constant('fail'), at: fc.nat(3) }) },
  { weight: 3, arbitrary: fc.record({ step: fc.constant('crash'), at: fc.nat(3) }) },
  { weight: 4, arbitrary: fc.record({ step: fc.constant('wait'), ms: fc.constantFrom(1, 50, 300, 3000, 70_000) }) },
  { weight: 1, arbitrary: fc.record({ step: fc.constantFrom('moved', 'displace') }) },
)

/** Applies an event. Does nothing if it has no effect or process to select. */
async function runStep(all: ReturnType<typeof opened>, calls: { value: unknown }[], what: Step): Promise<void> {
  const { etcds, clock, runner, outcome } = all
  switch (what.step) {
    case 'start':
      if (mayStart(runner.phase)) calls.push(outcome(runner.start({ how: what.how })))
      break
    case 'stop':
      calls.push(outcome(runner.stop()))
      break
    case 'moved':
      runner.dispatch({ on: 'proxy-needed' })
      break
    case 'displace':
      etcds.directoryIntact = !etcds.directoryIntact
      break
    case 'succeed':
      etcds.pending.splice(what.at % Math.max(1, etcds.pending.length), 1)[0]?.succeed(what.yes)
      break
    case 'fail': {
      const failing = etcds.pending.filter(({ fail }) => fail !== undefined)
      const one = failing[what.at % Math.max(1, failing.length)]
      if (one !== undefined) etcds.pending.splice(etcds.pending.indexOf(one), 1)
      one?.fail?.()
      break
    }
    case 'crash':
      etcds.crash(etcds.alive[what.at % Math.max(1, etcds.alive.length)] ?? 0)
      break
    case 'wait':
      await clock.advance(what.ms)
  }
  await clock.advance(0)
}

t.test(
  'for any event order, the supervisor runs at most one etcd, settles all calls and releases everything on stop',
  async t => {
    const seen = new Set<string>()
    await fc.assert(
      fc.asyncProperty(fc.nat(2), fc.array(step, { maxLength: 60, size: 'max' }), async (left, steps) => {
        const all = opened(left)
        const { etcds, clock, runner, outcome } = all
        const calls: { value: unknown }[] = []
        for (const one of steps) {
          await runStep(all, calls, one)
          seen.add(runner.phase.kind)
          if (etcds.ours.length > 1) etcds.violations.push('two etcd processes')
          if (clock.pending > 1) etcds.violations.push('two timers')
        }
        const stop = outcome(runner.stop())
        // Complete the pending effects, and advance time until the supervisor kills any remaining process.
        for (let round = 0; round < 20 && stop.value === 'pending'; round++) {
          for (const one of etcds.pending.splice(0)) one.succeed(true)
          await clock.advance(3000)
        }
        const delays = etcds.reports.flatMap(report => (report.what === 'crashed' ? [report.delayMs] : []))
        assert.deepEqual(
          {
            stop: stop.value,
            pending: calls.filter(({ value }) => value === 'pending').length,
            ours: etcds.ours,
            isHeld: etcds.isHeld,
            phase: runner.phase.kind,
            timers: clock.pending,
            violations: etcds.violations,
            outOfBounds: delays.filter(ms => ms < backOff.firstMs || ms > backOff.maxMs),
          },
          {
            stop: 'done',
            pending: 0,
            ours: [],
            isHeld: false,
            phase: 'stopped',
            timers: 0,
            violations: [],
            outOfBounds: [],
          },
        )
        // A stopped supervisor launches nothing.
        const launches = etcds.launches.length
        await clock.advance(120_000)
        assert.equal(etcds.launches.length, launches)
      }),
      { numRuns: 500 },
    )
    t.equal(seen.size, 13, `all phases are reached; reached: ${[...seen].join(' ')}`)
  },
)

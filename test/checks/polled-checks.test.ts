import t from 'tap'
import type { CheckResult } from '../../src/checks/index.js'
import { PolledChecks } from '../../src/checks/polled-checks.js'
import type { CheckDefinition } from '../../src/config/index.js'
import { FakeClock } from '../support/fake-clock.js'
import fc from '../support/fast-check.js'
import { definition, plainTls, someTcp } from './definition.js'

interface Setup {
  concurrency?: number
  took?: (address: string) => number
  random?: () => number
}

/** Polled checks on a fake clock. Each fake run records its address and lasts as long as `took` specifies. */
function setup({ concurrency = 100, took = () => 0, random = () => 0 }: Setup = {}) {
  const clock = new FakeClock()
  const started: { address: string; at: number }[] = []
  const reports: { id: string; at: number; output: string }[] = []
  const active = new Map<string, number>()
  let most = 0
  let overlaps = 0
  const checks = new PolledChecks(
    { clock, random, concurrency, tls: plainTls },
    ({ id }, { output }) => {
      reports.push({ id, at: clock.monotonic(), output })
    },
    (options, { signal }) => {
      const address = options.type === 'tcp' ? options.address : ''
      const id = address.split('/')[0] ?? ''
      started.push({ address, at: clock.monotonic() })
      if ((active.get(id) ?? 0) > 0) overlaps++
      active.set(id, (active.get(id) ?? 0) + 1)
      most = Math.max(
        most,
        [...active.values()].reduce((a, b) => a + b, 0),
      )
      return new Promise<CheckResult>(resolve => {
        const end = (output: string) => (): void => {
          timer.cancel()
          signal.removeEventListener('abort', aborted)
          // An aborted run takes a moment to end.
          clock.after(output === 'aborted' ? 30 : 0, () => {
            active.set(id, (active.get(id) ?? 1) - 1)
            resolve({ status: 'passing', output })
          })
        }
        const aborted = end('aborted')
        const timer = clock.after(took(address), end('done'))
        signal.addEventListener('abort', aborted)
      })
    },
  )
  const start = (id: string, interval: number, known = false, version = ''): CheckDefinition => {
    const kind = { ...someTcp(interval), address: `${id}/${version}` }
    const made = definition(kind, { id })
    checks.start(made, kind, known ? 'restored' : 'new')
    return made
  }
  return { clock, started, reports, checks, start, most: () => most, overlaps: () => overlaps }
}

void t.test('a check runs again one interval after its last run finished', async t => {
  const { clock, started, start, checks } = setup({ took: () => 300 })
  start('a', 1000)
  await clock.advance(4000)
  t.strictSame(
    started.map(b => b.at),
    [0, 1300, 2600, 3900],
  )
  const closed = checks.close()
  await clock.advance(100)
  await closed
  t.equal(clock.pending, 0)
})

void t.test('checks that are due at nearly the same time run together, without changing their interval', async t => {
  let seed = 1
  const random = (): number => (seed = (seed * 16_807) % 2_147_483_647) / 2_147_483_647
  const { clock, started, start } = setup({ random, took: () => random() * 10 })
  for (let i = 0; i < 500; i++) start(`c${i}`, 10_000)
  start('short', 50)
  await clock.advance(100_000)
  const runs = (id: string): readonly number[] => started.filter(b => b.address === `${id}/`).map(b => b.at)
  for (let i = 0; i < 500; i++) {
    const [first = 0, second = 0, ...later] = runs(`c${i}`)
    t.ok(Math.abs(second - first - 10_000) <= 60, 'the second run is shifted by at most 60 ms')
    t.strictSame(
      later.map((at, turn) => at - second - (turn + 1) * 10_000).filter(late => Math.abs(late) > 5),
      [],
      'later runs follow at the exact interval',
    )
  }
  const turns = new Set(started.filter(b => b.at > 20_000 && b.address !== 'short/').map(b => Math.round(b.at / 50)))
  t.ok(turns.size <= 800, 'at most ten wake-ups per second')
  t.ok(runs('short').length > 1500, 'short intervals are not moved')
})

void t.test('the first run of a check is staggered', t => {
  void t.test('a new check first runs within 200 ms, whatever its interval, if no others start with it', async t => {
    const { clock, started, start } = setup({ random: () => 0.999 })
    start('a', 3_600_000)
    await clock.advance(200)
    t.equal(started.length, 1)
  })
  void t.test('a check with the initial status passing first runs at a random time within its interval', async t => {
    const { clock, started, checks } = setup({ random: () => 0.5 })
    const kind = { ...someTcp(3_600_000), address: 'a/' }
    checks.start({ ...definition(kind, { id: 'a' }), status: 'passing' }, kind, 'new')
    await clock.advance(1_799_000)
    t.equal(started.length, 0)
    await clock.advance(1000)
    t.equal(started.length, 1)
  })
  void t.test('a check with a restored status first runs within its interval, or 10 s if that is shorter', async t => {
    const { clock, started, start } = setup({ random: () => 0.999 })
    start('short', 5000, true)
    start('long', 3_600_000, true)
    await clock.advance(4990)
    t.equal(started.length, 0)
    await clock.advance(10)
    t.equal(started.length, 1)
    await clock.advance(5000)
    t.ok(started.some(b => b.address.startsWith('long')))
  })
  void t.test('the first runs of 5,000 new checks are spread over several seconds', async t => {
    let seed = 1
    const { clock, started, start } = setup({
      random: () => (seed = (seed * 16_807) % 2_147_483_647) / 2_147_483_647,
      concurrency: 10_000,
    })
    for (let i = 0; i < 5000; i++) start(`c${i}`, 60_000)
    await clock.advance(10_000)
    t.equal(started.length, 5000)
    const perSecond = [0, 1, 2, 3, 4, 5].map(second => started.filter(b => Math.floor(b.at / 1000) === second).length)
    t.ok(Math.max(...perSecond) <= 1300, perSecond.join(' '))
    t.ok((started.at(-1)?.at ?? 0) >= 4000 && (started.at(-1)?.at ?? 0) < 5500)
    started.length = 0
    start('new', 60_000)
    await clock.advance(200)
    t.equal(started.length, 1, 'a check that is added later runs within 200 ms')
  })
  void t.test('every new check first runs within its interval', async t => {
    const { clock, started, start } = setup({ random: () => 0.5 })
    for (let i = 0; i < 3000; i++) start(`c${i}`, 1000)
    await clock.advance(999)
    t.equal(new Set(started.map(b => b.address)).size, 3000)
  })
  t.end()
})

void t.test('no more checks run at once than the concurrency limit, and every queued check runs', async t => {
  const { clock, started, start, most } = setup({ took: () => 100, concurrency: 3 })
  for (let i = 0; i < 10; i++) start(`c${i}`, 100_000)
  await clock.advance(1000)
  t.equal(most(), 3)
  t.equal(new Set(started.map(b => b.address)).size, 10)
})

void t.test('a stopped check discards the result of its current run and does not run again', async t => {
  const { clock, started, reports, start, checks } = setup({ took: () => 500 })
  start('a', 1000)
  start('queued', 1000)
  await clock.advance(100)
  checks.stop('a')
  checks.stop('queued')
  checks.stop('never started')
  await clock.advance(5000)
  t.equal(started.length, 2)
  t.strictSame(reports, [])
  t.equal(clock.pending, 0)
})

void t.test('a check run that throws gives a critical result, and the check stays scheduled', async t => {
  const clock = new FakeClock()
  const reports: CheckResult[] = []
  const checks = new PolledChecks(
    { clock, random: () => 0, concurrency: 1, tls: plainTls },
    (_, result) => {
      reports.push(result)
    },
    () => Promise.reject(new Error('no luck')),
  )
  checks.start(definition(someTcp(1000)), someTcp(1000), 'new')
  await clock.advance(1500)
  t.strictSame(reports, Array(2).fill({ status: 'critical', output: 'the check could not be run: no luck' }))
})

void t.test('a check turns critical only after failures_before_critical failures in a row', async t => {
  const clock = new FakeClock()
  const reports: string[] = []
  const statuses = ['passing', 'critical', 'critical', 'critical', 'passing'] as const
  let run = 0
  const checks = new PolledChecks(
    { clock, random: () => 0, concurrency: 1, tls: plainTls },
    (_, { status, output }) => {
      reports.push(`${status} ${output}`)
    },
    () => Promise.resolve({ status: statuses[run] ?? 'passing', output: String(run++) }),
  )
  checks.start(definition(someTcp(1000), { failuresBeforeCritical: 3 }), someTcp(1000), 'new')
  await clock.advance(4500)
  t.strictSame(reports, ['passing 0', 'critical 3', 'passing 4'])
})

void t.test('runs of one check never overlap, in any sequence of starts, replacements and stops', async t => {
  const action = fc.record({ id: fc.constantFrom('a', 'b'), stop: fc.boolean(), wait: fc.nat(400), took: fc.nat(900) })
  await fc.assert(
    fc.asyncProperty(
      fc.array(action, { maxLength: 25 }),
      fc.integer({ min: 1, max: 3 }),
      async (actions, concurrency) => {
        const times = new Map<string, number>()
        const { clock, start, checks, overlaps } = setup({ concurrency, took: address => times.get(address) ?? 0 })
        for (const [i, { id, stop, wait, took }] of actions.entries()) {
          checks.stop(id)
          times.set(`${id}/${i}`, took)
          if (!stop) start(id, 1000, false, String(i))
          await clock.advance(wait)
        }
        const closed = checks.close()
        await clock.advance(1000)
        await closed
        return overlaps() === 0 && clock.pending === 0
      },
    ),
    { numRuns: 40 },
  )
  t.end()
})

void t.test('hanging checks of a container do not delay other containers or other checks', async t => {
  const { clock, started, reports, start, checks } = setup({
    concurrency: 2,
    took: address => (address.startsWith('hangs') ? 60_000 : 0),
  })
  const startIn = (container: string, id: string): void => {
    checks.redefine({ ...start(id, 1_000_000, true), container })
  }
  for (let i = 0; i < 20; i++) startIn('a', `hangs${i}`)
  startIn('b', 'other')
  start('file', 1_000_000, true)
  await clock.advance(1000)
  t.strictSame([started.length, reports.map(({ id }) => id).sort()], [18, ['file', 'other']])
  await clock.advance(130_000)
  t.equal(reports.length, 22, 'the queued checks run later')
  await checks.close()
})

void t.test('the output of a check defined by container labels is truncated to a size limit', async t => {
  const clock = new FakeClock()
  const outputs: string[] = []
  const checks = new PolledChecks(
    { clock, random: () => 0, concurrency: 1, tls: plainTls },
    (_, { output }) => outputs.push(output),
    (_, { isContainerCheck }) => Promise.resolve({ status: 'passing', output: `${isContainerCheck} `.repeat(1000) }),
  )
  checks.start(definition(someTcp(1000), { container: 'a', outputMaxSize: 1 }), someTcp(1000), 'restored')
  await clock.advance(1)
  t.strictSame(outputs, [`${'true '.repeat(205)} ... (captured 1025 of 5000 bytes)`])
  await checks.close()
})

void t.test('a rerun starts each selected check once more, spread over a window', async t => {
  let share = 0
  const took = (address: string) => (address.startsWith('running') ? 20_000 : 0)
  const { clock, started, checks, start, overlaps } = setup({ took, random: () => (share = (share + 0.3) % 1) })
  for (const id of ['a', 'b', 'running', 'other']) start(id, 3_600_000)
  await clock.advance(10_000)
  started.length = 0
  const requestedAt = clock.monotonic()
  checks.rerun(id => id !== 'other')
  await clock.advance(60_000)
  const delays = Object.fromEntries(started.map(({ address, at }) => [address, at - requestedAt]))
  t.strictSame(started.map(({ address }) => address).sort(), ['a/', 'b/', 'running/'])
  t.ok(delays['a/'] !== delays['b/'] && Math.max(delays['a/'] ?? 1e9, delays['b/'] ?? 1e9) <= 2000)
  t.ok((checks.runsOf('running')?.succeededAt ?? 0) > requestedAt, 'a run from before the request does not count')
  t.equal(overlaps(), 0)
  await checks.close()
})

import t from 'tap'
import { lateCheckProblems } from '../../src/app/problems/check-problems.js'
import { createCheckRunner, type ResumedState } from '../../src/checks/index.js'
import type { CheckDefinition } from '../../src/config/index.js'
import { unrestrictedCaller } from '../../src/policy/index.js'
import { FakeClock } from '../support/fake-clock.js'
import { definition, plainTls, someTcp } from './definition.js'

/** The proportions of 5,000 targets on an agent, at a sixteenth of the size. */
const concurrency = 8
const targets = 313

/** While `far.hangs` is set, the targets whose IDs start with `far` time out. The target `slow` needs two seconds. */
function setup() {
  const clock = new FakeClock()
  const far = { hangs: true }
  const runs = { active: 0, most: 0, aborted: 0 }
  const times = new Map<string, number[]>()
  const outputs = new Set<string>()
  const runner = createCheckRunner({
    clock,
    random: () => 0.5,
    concurrency,
    tls: plainTls,
    aliases: { statusOf: () => 'absent', onChange: () => ({ close: () => undefined }) },
    reports: {
      report: (id, _status, output) => {
        times.get(id)?.push(clock.monotonic())
        outputs.add(output)
      },
      reap: () => undefined,
    },
    runCheck: (options, { signal }) =>
      new Promise(resolve => {
        const id = options.type === 'tcp' ? options.address : 'far'
        const hangs = far.hangs && id.startsWith('far')
        runs.most = Math.max(runs.most, ++runs.active)
        const end = (output = ''): void => {
          runs.active--
          resolve({ status: hangs ? 'critical' : 'passing', output })
        }
        const timer = clock.after(hangs ? options.timeout : id === 'slow' ? 2000 : 1, end)
        signal.addEventListener('abort', () => {
          timer.cancel()
          runs.aborted++
          end('aborted')
        })
      }),
  })
  const start = (id: string, interval: number, fields: Partial<CheckDefinition> = {}, resume?: ResumedState): void => {
    times.set(id, [clock.monotonic()])
    runner.start(definition({ ...someTcp(interval), address: id, timeout: 10_000 }, { id, ...fields }), resume)
  }
  const startFar = (fields: Partial<CheckDefinition> = {}): void => {
    for (let i = 0; i < targets; i++) start(`far${i}`, 10_000, fields)
  }
  /** The longest time that a check has been without a new result. */
  const longestGap = (id: string): number =>
    Math.max(...(times.get(id) ?? []).map((at, i, all) => (all[i + 1] ?? clock.monotonic()) - at))
  const problems = () => lateCheckProblems([runner], 'n1')(unrestrictedCaller).map(({ code }) => code)
  return { clock, far, runs, times, outputs, runner, start, startFar, longestGap, problems }
}

for (const healthyMs of [0, 15_000])
  t.test(`targets that all hang after ${healthyMs} ms delay no other check by more than its interval`, async t => {
    const { clock, far, runs, times, outputs, runner, start, startFar, longestGap, problems } = setup()
    far.hangs = false
    startFar()
    start('often', 1000)
    start('rarely', 10_000)
    await clock.advance(healthyMs)
    t.strictSame(problems(), [])
    far.hangs = true
    await clock.advance(20_000)
    start('new', 1000)
    await clock.advance(220_000)
    t.strictSame(
      [longestGap('often') <= 2000, longestGap('new') <= 2000, longestGap('rarely') <= 20_000],
      [true, true, true],
    )
    t.equal(runs.most, 3 * concurrency)
    t.strictSame([...outputs], [''], 'an interrupted run has no result')
    t.ok(
      [...times.values()].every(all => all.some(at => at > healthyMs + 10_000)),
      'every check gets its turn',
    )
    t.strictSame(problems(), ['checks-late'])
    far.hangs = false
    await clock.advance(25_000)
    t.strictSame(problems(), [])
    await runner.close()
    t.equal(clock.pending, 0)
  })

t.test('checks that were removed are no longer late', async t => {
  const { clock, runner, startFar, problems } = setup()
  startFar()
  await clock.advance(220_000)
  t.strictSame(problems(), ['checks-late'])
  for (let i = 0; i < targets; i++) runner.stop(`far${i}`)
  t.strictSame(problems(), [])
  await runner.close()
})

t.test('a slow target that responds gets the next slow slot', async t => {
  const { clock, start, startFar, longestGap } = setup()
  start('slow', 10_000)
  await clock.advance(3000)
  startFar()
  await clock.advance(100_000)
  t.ok(longestGap('slow') <= 22_000)
})

t.test('hanging scripts are never interrupted, and do not delay network checks', async t => {
  const { clock, runs, start, startFar, longestGap } = setup()
  startFar({ kind: { type: 'script', args: ['hang'], interval: 10_000, timeout: 30_000 } })
  start('often', 1000)
  await clock.advance(20_000)
  t.strictSame([runs.aborted, longestGap('often') < 1100], [0, true])
})

t.test('an urgent or edited check runs at once, despite a declared status', async t => {
  const { clock, times, start } = setup()
  const passing = { status: 'passing' } as const
  start('restored', 60_000, passing, passing)
  start('urgent', 60_000, passing, { ...passing, isUrgent: true })
  for (const interval of [60_000, 70_000]) start('edited', interval, passing, passing)
  await clock.advance(200)
  t.strictSame(
    [...times].flatMap(([id, all]) => (all.length > 1 ? id : [])),
    ['urgent', 'edited'],
  )
})

import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { noPersistence } from '../../../src/agent/index.js'
import { GateRunner } from '../../../src/deploy/gate/gate-runner.js'
import { readRevisionFiles } from '../../../src/config/index.js'
import { RunRecord } from '../../../src/model/run-record.js'
import { checkOf } from './support.js'
import { FakeClock } from '../../support/fake-clock.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const ignore = () => undefined

/** An agent with one check. `obstacle` holds its revision back. */
function startRunner(clock: object, configPaths: string[] = [], onObserve: () => void = ignore) {
  const state = { obstacle: '', runs: new RunRecord(), started: [] as unknown[] }
  const listeners = { reload: (_report: unknown, _scope: string) => undefined, change: ignore }
  const observe = () => ({ checks: [checkOf({ runs: state.runs })], removed: 'others' })
  const agent = {
    configPaths,
    revisionFiles: readRevisionFiles(configPaths),
    get lastReload() {
      return { removalsWait: state.obstacle === 'removal' ? ['a.json'] : [] }
    },
    readiness: () => ({ ready: state.obstacle !== 'first sync' }),
    get syncLagMs() {
      return state.obstacle === 'sync' ? 60_000 : 0
    },
    onReload: (listener: typeof listeners.reload) => (listeners.reload = listener),
    onOverride: ignore,
    checkChanges: { onChange: (listener: typeof ignore) => (listeners.change = listener) },
  }
  const runner = new GateRunner({
    agent,
    role: {
      get declarations() {
        return { isApplied: state.obstacle !== 'declared' }
      },
      reportDeployment: (all: []) => state.started.push(...all),
    },
    templates: {
      get isPending() {
        return state.obstacle === 'template'
      },
    },
    problems: { ofFiles: () => (state.obstacle === 'problem' ? ['x'] : []) },
    observer: {
      peek: observe,
      take: () => {
        onObserve()
        return observe()
      },
      rerun: ignore,
    },
    persistence: noPersistence(),
    clock,
    log: { info: ignore },
    metrics: { gauges: ignore },
  } as never)
  runner.start()
  const reload = (scope = 'changes') => {
    agent.revisionFiles = readRevisionFiles(configPaths)
    listeners.reload({}, scope)
  }
  return { runner, state, reload, listeners }
}

t.test('each kind of pending work holds a revision back, and the polling ends after it', async t => {
  const directory = temporaryDirectory(t, { REVISION: 'aaa' })
  for (const obstacle of ['first sync', 'sync', 'removal', 'declared', 'template', 'problem']) {
    const clock = new FakeClock()
    const { runner, state, listeners } = startRunner(clock, [directory])
    state.obstacle = obstacle
    await clock.advance(5000)
    t.equal(runner.report().revisions[0]?.running, '', obstacle)
    state.obstacle = ''
    await clock.advance(1000)
    state.runs.add(clock.monotonic(), 'passing')
    await clock.advance(2000)
    t.strictSame([state.started, clock.pending], [[{ directory, running: 'aaa', onDisk: 'aaa' }], 0])
    listeners.change()
    listeners.change()
    t.equal(clock.pending, 1, 'the runs of checks share a poll')
  }
})

t.test('a report has the latest results, and reading it does not record them', async t => {
  const clock = new FakeClock()
  const { runner, state } = startRunner(clock)
  await clock.advance(100)
  state.runs.add(clock.monotonic(), 'passing')
  t.strictSame(runner.report().own?.suspects, [])
  state.runs = new RunRecord()
  t.match(runner.report().own?.suspects, [{ state: 'not-run' }])
  state.runs.add(clock.monotonic(), 'critical')
  t.match(runner.report().own?.suspects, [{ state: 'failed' }])
})

t.test('slow polls are spaced out, and a stream of reloads does not postpone them', async t => {
  for (const { cost, polls } of [
    { cost: 0, polls: 40 },
    { cost: 20, polls: 5 },
  ]) {
    const clock = new FakeClock()
    let count = 0
    const { reload } = startRunner(clock, [], () => {
      count++
      clock.stall(cost)
    })
    while (clock.monotonic() < 2000) {
      await clock.advance(10)
      reload()
    }
    t.equal(count, polls, `polls in 2 s, at ${cost} ms each`)
  }
})

t.test('a failure between the copy of a script and of REVISION is blamed on the deployment', async t => {
  for (const isCopiedFirst of [true, false]) {
    const directory = temporaryDirectory(t, { scripts: { 'db.sh': '' } })
    const tick = async () => {
      const before = Date.now()
      await until('the clock of the file system has advanced', () => Date.now() > before + 50)
    }
    await tick()
    let poll = ignore
    const clock = {
      monotonic: Date.now,
      now: Date.now,
      after: (_: number, run: typeof poll) => ((poll = run), { cancel: ignore }),
    }
    const { runner, state, reload } = startRunner(clock, [directory])
    state.runs.add(Date.now(), 'passing')
    reload('everything')
    const copy = () => fs.writeFileSync(path.join(directory, 'scripts/db.sh'), 'exit 2')
    const fail = () => state.runs.add(Date.now(), 'critical')
    for (const step of isCopiedFirst ? [copy, fail] : [fail, copy]) await tick().then(step)
    await tick()
    fs.writeFileSync(path.join(directory, 'REVISION'), 'aaa')
    reload('revision')
    poll()
    t.equal(runner.report().own?.suspects.length, Number(isCopiedFirst))
  }
})

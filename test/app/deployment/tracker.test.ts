import t from 'tap'
import { noPersistence } from '../../../src/agent/index.js'
import { DeploymentTracker } from '../../../src/app/deployment/deployment-tracker.js'
import { readRevisionFiles } from '../../../src/config/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const ignore = () => undefined

t.test('a revision runs only when nothing holds it back, and the polling then ends', async t => {
  const configPaths = [temporaryDirectory(t, { REVISION: 'aaa' })]
  for (const obstacle of ['first sync', 'sync', 'removal', 'declared', 'template', 'problem', 'unknown problems']) {
    const clock = new FakeClock()
    const started: unknown[] = []
    const stateWith = (current: string) => ({
      agent: {
        configPaths,
        revisionFiles: readRevisionFiles(configPaths),
        lastReload: { removalsWait: current === 'removal' ? ['a.json'] : [] },
        readiness: () => ({ ready: current !== 'first sync' }),
        // A short lag is that of a later change.
        syncLagMs: current === 'sync' ? 60_000 : 20,
        onReload: ignore,
        onOverride: ignore,
      },
      role: {
        declarations: { isApplied: current !== 'declared' },
        reportDeployment: (all: []) => started.push(...all),
      },
      templates: { isPending: current === 'template' },
      problems: { ofFiles: () => (current === 'unknown problems' ? undefined : current === 'problem' ? ['x'] : []) },
    })
    const deps = {
      ...stateWith(obstacle),
      verification: { revisionArrived: ignore, filesApplied: ignore, result: () => ({}) },
      store: noPersistence().revisions,
      clock,
      log: { info: ignore },
      metrics: { gauges: ignore },
    }
    const tracker = new DeploymentTracker(deps as never)
    tracker.start()
    await clock.advance(5000)
    t.equal(tracker.report().revisions[0]?.running, '', obstacle)
    Object.assign(deps, stateWith(''))
    await clock.advance(1000)
    t.strictSame([started, clock.pending], [[{ directory: configPaths[0], running: 'aaa', onDisk: 'aaa' }], 0])
  }
})

t.test('slow polls are spaced out, and a stream of reloads does not postpone them', async t => {
  for (const { cost, polls } of [
    { cost: 0, polls: 40 },
    { cost: 20, polls: 5 },
  ]) {
    const clock = new FakeClock()
    let reload = ignore
    let count = 0
    const result = () => {
      count++
      clock.stall(cost)
      return {}
    }
    const agent = {
      configPaths: [],
      revisionFiles: [],
      lastReload: { removalsWait: [] },
      readiness: () => ({ ready: false }),
      onReload: (listener: typeof ignore) => (reload = listener),
      onOverride: ignore,
    }
    const deps = {
      agent,
      role: { reportDeployment: ignore },
      templates: { isPending: false },
      problems: { ofFiles: () => [] },
      verification: { result },
      store: noPersistence().revisions,
      clock,
      metrics: { gauges: ignore },
    }
    new DeploymentTracker(deps as never).start()
    while (clock.monotonic() < 2000) {
      await clock.advance(10)
      reload()
    }
    t.equal(count, polls, `polls in 2 s, at ${cost} ms each`)
  }
})

t.test('a suspect check that succeeds holds the deployment back until its result is synced', async t => {
  const clock = new FakeClock()
  let unsyncedSince: number | undefined
  let hasCleared = false
  const result = () => {
    const current = { hasCleared }
    hasCleared = false
    return current
  }
  const tracker = new DeploymentTracker({
    agent: {
      configPaths: [],
      revisionFiles: [],
      lastReload: { removalsWait: [] },
      readiness: () => ({ ready: true }),
      get syncLagMs() {
        return clock.monotonic() - (unsyncedSince ?? clock.monotonic())
      },
      onReload: ignore,
      onOverride: ignore,
    },
    role: { reportDeployment: ignore },
    templates: { isPending: false },
    problems: { ofFiles: () => [] },
    verification: { filesApplied: ignore, result },
    store: noPersistence().revisions,
    clock,
    metrics: { gauges: ignore },
  } as never)
  tracker.start()
  await clock.advance(5000)
  t.strictSame(tracker.report().pending, [])
  unsyncedSince = clock.monotonic()
  hasCleared = true
  await clock.advance(10)
  t.strictSame(tracker.report().pending, ['sync'], 'the result is not synced')
  await clock.advance(5000)
  t.strictSame(tracker.report().pending, ['sync'], 'although the load is older than the unsynced change')
  unsyncedSince = clock.monotonic()
  await clock.advance(1000)
  t.strictSame(tracker.report().pending, [], 'a later change does not count')
})

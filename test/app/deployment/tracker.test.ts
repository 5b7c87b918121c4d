import t from 'tap'
import { noPersistence } from '../../../src/agent/index.js'
import { DeploymentTracker } from '../../../src/app/deployment/deployment-tracker.js'
import { unprovenChecks } from '../../../src/app/deployment/unproven-checks.js'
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
        unsuccessfulChecks: () => [],
        checks: () => new Map(),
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

const checkOf = (name: string, isDeclarative = true) =>
  ({ serviceId: name, serviceName: name, origin: { source: { isDeclarative } } }) as never

t.test('a check is unproven until it has run, and while it fails after an edit', async t => {
  const table = [
    [1, { changedAt: -Infinity, hasRun: false, hasPassed: false }, ''],
    [0, { changedAt: 5, hasRun: true, hasPassed: true }, ''],
    [1, { changedAt: 15, hasRun: true, hasPassed: true }, ''],
    [0, { changedAt: 15, hasRun: true, hasPassed: true }, '_service_maintenance:web'],
    [0, { changedAt: 15, hasRun: true, hasPassed: true }, '_node_maintenance'],
    [1, { changedAt: 15, hasRun: true, hasPassed: false }, '_node_maintenance'],
    [0, { id: 'api', changedAt: 15, hasRun: false, hasPassed: false }, ''],
  ] as const
  for (const [expected, state, marker] of table) {
    const checks = new Map(['c', 'api', marker].map(id => [id, checkOf('web', id !== 'api')]))
    t.equal(unprovenChecks([{ id: 'c', ...state }], checks, 10).length, expected, JSON.stringify([state, marker]))
  }
  const many = Array.from({ length: 17 }, (_, i) => ({ id: `c${i}`, changedAt: 0, hasRun: false, hasPassed: false }))
  const reported = unprovenChecks(many, new Map(many.map(({ id }) => [id, checkOf(id)])), 0)
  t.strictSame(reported.slice(15), [{ id: '', service: '', hasRun: false }], 'the rest counts for every service')
})

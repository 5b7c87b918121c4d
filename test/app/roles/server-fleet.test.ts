import t from 'tap'
import { ProblemList } from '../../../src/app/problems/problem-list.js'
import { openFleet } from '../../../src/app/roles/server-fleet.js'
import { openCatalog } from '../../catalog/samples.js'
import { settingsWith } from '../../http/support/settings.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingMetrics } from '../../support/recording-metrics.js'

void t.test("a server's problem ages before the status is first requested", async t => {
  const { catalog } = await openCatalog(t)
  const clock = new FakeClock()
  const problems = new ProblemList(new RecordingMetrics())
  const ignore = (): void => undefined
  const deps = {
    nodeId: 'id',
    settings: settingsWith(),
    problems,
    clock,
    rpc: { server: { handle: ignore } },
    closers: { own: ignore },
  }
  const collect = openFleet(deps as never, { catalog, snapshots: { ageSeconds: NaN } } as never)
  problems.add(() => [{ code: 'export-failing', subject: '', cause: '', remedy: '' }])
  await clock.advance(65_000)
  t.match(JSON.stringify((await collect(false)).responses.get('id')), '"age":60000')
})

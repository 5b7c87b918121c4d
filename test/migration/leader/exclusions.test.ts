import t, { type Test } from 'tap'
import { MirrorExclusions } from '../../../src/migration/leader/exclusions.js'
import { memberAlive, memberLeft, setMirrorExclusions, startMirror } from '../../../src/catalog/index.js'
import { hours } from '../../../src/lib/time/duration.js'
import { openCatalog } from '../../catalog/samples.js'
import { serverInfo } from '../../cluster/membership/samples.js'
import { settingsWith } from '../../http/support/settings.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'

const { mirror } = settingsWith()

async function withServers(t: Test, build = '0.4.0') {
  const { catalog } = await openCatalog(t)
  const servers = [serverInfo('s1', 'a'), serverInfo('s2', 'b', { build })] as const
  for (const info of servers) await catalog.execute(memberAlive({ info, tags: {} }))
  await catalog.execute(startMirror({ address: 'consul', prefixes: [''], excluded: ['a/', 'b/'] }))
  const exclusions = new MirrorExclusions({ catalog, clock: new FakeClock(), log: new RecordingLog() })
  return { catalog, servers, exclusions, excluded: () => catalog.mirror.get()?.excluded }
}

void t.test('a prefix is mirrored again only if the leader saw it removed, or is the only server', async t => {
  const { catalog, servers, exclusions, excluded } = await withServers(t)
  await exclusions.resume(mirror)
  t.strictSame(excluded(), ['a/', 'b/'], "the leader's files may be old")
  exclusions.withdraw(['b/'])
  await catalog.execute(setMirrorExclusions(before => [...before, 'c/']))
  exclusions.withdraw(['a/'])
  await exclusions.resume(mirror)
  t.strictSame(excluded(), ['b/', 'c/'], 'the exclusions have changed since b/ was removed')
  await catalog.execute(memberLeft(servers[1].id, hours(1)))
  await exclusions.resume({ ...mirror, kvExclude: ['c/'] })
  t.strictSame(excluded(), ['c/'])
})

import t from 'tap'
import { startAclReplication } from '../../../src/app/acl/acl-replication.js'
import { nextTurn } from '../../../src/lib/async/next-turn.js'
import { openCatalog } from '../../catalog/samples.js'
import { settingsWith } from '../../http/support/settings.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'

void t.test('only a secondary datacenter with ACLs replicates them', async t => {
  const { catalog } = await openCatalog(t)
  const replicates = async (primaryDatacenter: string, enabled: boolean): Promise<boolean> => {
    let isStarted = false
    const onSet = () => {
      isStarted = true
      return { close: () => undefined }
    }
    const running = startAclReplication({
      settings: settingsWith({ datacenter: 'dc1', primaryDatacenter, acl: { ...settingsWith().acl, enabled } }),
      catalog,
      wan: { route: () => undefined },
      tokens: { replication: 'secret', onSet },
      clock: new FakeClock(),
      log: new RecordingLog(),
    })
    await nextTurn()
    running.close()
    return isStarted
  }
  t.equal(await replicates('dc0', true), true)
  t.equal(await replicates('dc1', true), false)
  t.equal(await replicates('dc0', false), false)
})

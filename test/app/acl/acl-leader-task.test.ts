import t from 'tap'
import { initializeServerAcls } from '../../../src/app/acl/acl-leader-task.js'
import { openCatalog, uuid } from '../../catalog/samples.js'
import { settingsWith } from '../../http/support/settings.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'

void t.test('only the primary datacenter turns initial_management into a token', async t => {
  const { acl } = settingsWith()
  const enabled = { ...acl, enabled: true, tokens: { ...acl.tokens, initialManagement: uuid('a') } }
  for (const primaryDatacenter of ['dc1', 'dc0']) {
    const { catalog } = await openCatalog(t)
    const settings = settingsWith({ acl: enabled, primaryDatacenter })
    const load = { settingOrigin: () => undefined, diagnostics: [] }
    await initializeServerAcls({ settings, load, catalog, clock: new FakeClock(), log: new RecordingLog() })
    t.equal(catalog.tokens.withSecret(uuid('a')) !== undefined, primaryDatacenter === 'dc1')
  }
})

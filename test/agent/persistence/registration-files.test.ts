import t from 'tap'
import { legacyRegistrations } from '../../../src/agent/persistence/registration-files.js'
import { service } from '../definitions.js'
import { writeFiles } from '../../declared/datacenter.js'
import { recordFlushes } from '../../support/flushes.js'
import { needs } from '../../support/needs.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

void t.test('migrated registration files are deleted durably, so that they cannot return', needs('Linux'), async t => {
  const dataDir = temporaryDirectory(t)
  writeFiles(dataDir, { 'services/1': { Source: 'remote', Service: service('web') } })
  const flushed = await recordFlushes(t, dataDir)
  await legacyRegistrations(dataDir, new RecordingLog()).remove()
  t.strictSame(flushed, ['services'])
})

import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { LocalCredentialFile } from '../../../src/app/acl/local-credential-file.js'
import { assertPrivateMode } from '../../support/file-mode.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

void t.test('each run has its own private local credential, and removes only its own', async t => {
  const dataDir = temporaryDirectory(t)
  const file = path.join(dataDir, 'local-credential')
  const open = () => new LocalCredentialFile(dataDir, new RecordingLog())
  const earlier = open()
  const current = open()
  t.not(current.secret, earlier.secret)
  await earlier.write()
  await current.write()
  await earlier.remove()
  t.equal(fs.readFileSync(file, 'utf8'), `${current.secret}\n`)
  assertPrivateMode(t, file)
  await current.remove()
  t.notOk(fs.existsSync(file))
})

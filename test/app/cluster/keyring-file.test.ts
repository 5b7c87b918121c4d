import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { openKeyring, removeForeignKeyring } from '../../../src/app/cluster/keyring-file.js'
import { readEncryptionKey } from '../../../src/lib/tls/index.js'
import { settingsWith } from '../../http/support/settings.js'
import { assertPrivateMode } from '../../support/file-mode.js'
import { recordFlushes } from '../../support/flushes.js'
import { testKeys } from '../../support/identity.js'
import { needs } from '../../support/needs.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const { one, other } = testKeys

t.test('the "encrypt" setting initializes the keyring file, which takes precedence afterwards', async t => {
  const dataDir = temporaryDirectory(t)
  const file = path.join(dataDir, 'serf', 'local.keyring')
  const log = new RecordingLog()
  const open = (encrypt: string, disableKeyringFile = false) =>
    openKeyring(
      settingsWith({
        dataDir,
        encryption: { encrypt, encryptVerifyIncoming: true, encryptVerifyOutgoing: true, disableKeyringFile },
      }),
      log,
    )
  const persisted = (): unknown => JSON.parse(fs.readFileSync(file, 'utf8'))
  t.equal(open(''), undefined)
  t.notOk(fs.existsSync(file))
  t.equal(open(one, true)?.keys[0].text, one)
  t.notOk(fs.existsSync(file), 'keys are in memory only')

  const keyring = open(one)
  t.strictSame(persisted(), [one])
  assertPrivateMode(t, file)
  keyring?.install(other)
  keyring?.use(readEncryptionKey(other).id)
  keyring?.remove(readEncryptionKey(one).id)
  t.strictSame(persisted(), [other])
  t.strictSame(log.messages('warn'), [])
  t.equal(open(one)?.keys[0].text, other)
  t.match(log.messages('warn'), ['using the keyring in the data directory and ignoring "encrypt"'])
  t.equal(open('')?.keys[0].text, other)
  t.match(log.messages('info'), [/though "encrypt" is not set/])

  for (const text of ['', '[]', '{}', '["x"]']) {
    fs.writeFileSync(file, text)
    t.throws(() => open(one), { code: 'KEYRING_FILE', message: file }, text)
  }
  fs.writeFileSync(file, `[${one}]`)
  t.throws(() => open(one), { message: /cannot be used: it is not valid JSON$/ }, 'the error does not quote a key')
})

t.test('an enrollment removes the keyring file only if that lacks its key', async t => {
  const settings = settingsWith({
    dataDir: temporaryDirectory(t, { serf: { 'local.keyring': JSON.stringify([other, one]) } }),
  })
  const file = path.join(settings.dataDir, 'serf', 'local.keyring')
  removeForeignKeyring(settings, one)
  t.ok(fs.existsSync(file))
  removeForeignKeyring(settings, readEncryptionKey(one).joinKey)
  t.notOk(fs.existsSync(file))
})

t.test('only the agent can enter the directory of the keyring file', needs('file modes'), async t => {
  const encryption = { ...settingsWith().encryption, encrypt: one }
  const settings = settingsWith({ dataDir: temporaryDirectory(t), encryption })
  openKeyring(settings, new RecordingLog())
  t.equal(fs.statSync(path.join(settings.dataDir, 'serf')).mode & 0o777, 0o700)
})

t.test('a new keyring file and its new directory are both flushed', needs('Linux'), async t => {
  const dataDir = temporaryDirectory(t)
  const flushed = await recordFlushes(t, dataDir)
  openKeyring(settingsWith({ dataDir, encryption: { ...settingsWith().encryption, encrypt: one } }), new RecordingLog())
  t.strictSame(flushed, ['.', 'serf/local.keyring.tmp', 'serf'])
})

import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import {
  assertKeyUsable,
  openKeyring,
  pendingKeyRemedy,
  removeForeignKeyring,
  updateKeyRecord,
} from '../../../src/app/startup/keyring-file.js'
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

const third = Buffer.alloc(32, 3).toString('base64')

/** An agent's data directory, with the keyring of an earlier release if `keys` is given. */
function machine(t: Test, keys?: readonly string[]) {
  const dataDir = temporaryDirectory(t, keys && { serf: { 'local.keyring': JSON.stringify(keys) } })
  const settings = (encrypt: string) => settingsWith({ dataDir, encryption: { ...settingsWith().encryption, encrypt } })
  const serf = path.join(dataDir, 'serf')
  return {
    dataDir,
    settings,
    start: (encrypt: string) => openKeyring(settings(encrypt), new RecordingLog()),
    keysAtStart: (encrypt: string) => openKeyring(settings(encrypt), new RecordingLog())?.keys.map(({ text }) => text),
    learn: (encrypt: string, members: 'seen' | 'never' | 'unknown') => {
      updateKeyRecord(settings(encrypt), encrypt, members)
    },
    files: () => fs.readdirSync(serf).map(name => fs.readFileSync(path.join(serf, name), 'utf8')),
  }
}

const rejected = { code: 'KEYRING_FILE', message: '"encrypt" has changed', hint: 'muster keyring -install NEW' }

t.test('a member does not start with a changed key that its keyring lacks', async t => {
  const { settings, start, keysAtStart, learn, files } = machine(t)
  start(one)
  learn(one, 'seen')
  learn(one, 'never')
  const before = files()
  t.throws(() => {
    assertKeyUsable(settings(other))
  }, rejected)
  t.throws(() => start(other), rejected)
  t.match(pendingKeyRemedy(settings(other)), 'a restart would fail; to rotate')
  t.notMatch(pendingKeyRemedy(settings(other)), other)
  t.strictSame(files(), before)
  t.strictSame(keysAtStart(''), [one])
  t.throws(() => start(other), rejected, 'also after a start without the setting')
  t.strictSame(keysAtStart(readEncryptionKey(one).joinKey), [one], 'a join key stands for its key')
  t.equal(pendingKeyRemedy(settings(one)), undefined)
})

t.test('an agent that has never met other members switches to a changed key', async t => {
  const { settings, start, keysAtStart, files } = machine(t)
  start(one)
  const before = files()
  assertKeyUsable(settings(other))
  t.strictSame(files(), before, 'the check writes nothing')
  t.strictSame(keysAtStart(other), [other])
  t.strictSame(keysAtStart(''), [other])
  t.equal(files().filter(text => text.includes(other)).length, 1, 'only the keyring has the key')
})

t.test('a key that a rotation has outdated starts, even if it was written while the agent ran', async t => {
  const { start, keysAtStart, learn } = machine(t)
  const keyring = start(one)
  learn(one, 'seen')
  keyring?.install(other)
  learn(other, 'seen')
  keyring?.install(third)
  keyring?.use(readEncryptionKey(third).id)
  for (const key of [one, other]) keyring?.remove(readEncryptionKey(key).id)
  t.strictSame(keysAtStart(other), [third])
  t.throws(() => start(one), rejected)
})

t.test('the first start without a record counts as unchanged, and as one of a member', async t => {
  const { start, keysAtStart, learn } = machine(t, [one])
  t.strictSame(keysAtStart(other), [one])
  t.strictSame(keysAtStart(other), [one])
  t.throws(() => start(third), rejected)
  learn(other, 'never')
  t.strictSame(keysAtStart(third), [third], 'its catalog has shown that it is alone')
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
  t.strictSame(flushed, ['.', 'serf/local.keyring.tmp', 'serf', 'serf/encrypt.json.tmp', 'serf'])
})

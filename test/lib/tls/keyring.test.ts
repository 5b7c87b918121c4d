import t from 'tap'
import { readEncryptionKey } from '../../../src/lib/tls/encryption-key.js'
import { Keyring, keyringChangeError } from '../../../src/lib/tls/keyring.js'
import { testKeys } from '../../support/identity.js'

const one = readEncryptionKey(testKeys.one)
const other = readEncryptionKey(testKeys.other)

void t.test('each change of the keys is persisted, and the primary key cannot be removed', async t => {
  const persisted: (readonly string[])[] = []
  const keyring = new Keyring([one], texts => persisted.push(texts))
  t.throws(keyring.use.bind(keyring, other.id), { code: 'KEYRING_UNKNOWN' })
  keyring.install(other.text)
  t.throws(keyring.remove.bind(keyring, one.id), { code: 'KEYRING_IN_USE' })
  keyring.use(other.id)
  keyring.remove(one.id)
  t.strictSame(persisted, [[one.text, other.text], [other.text, one.text], [other.text]])
})

void t.test('a change that cannot be persisted has no effect', async t => {
  const keyring = new Keyring([one, other], () => {
    throw new Error('the disk is full')
  })
  t.throws(keyring.remove.bind(keyring, other.id), /the disk is full/)
  t.strictSame(keyring.keys, [one, other])
})

void t.test("another agent's keys rule out removing its primary key, and using one that it lacks", async t => {
  t.match(keyringChangeError('remove', one.id, [one, other]), { code: 'KEYRING_IN_USE' })
  t.equal(keyringChangeError('remove', other.id, [one, other]), undefined)
  t.match(keyringChangeError('use', other.id, [one]), { code: 'KEYRING_UNKNOWN' })
  t.equal(keyringChangeError('use', other.id, [one, other]), undefined)
})

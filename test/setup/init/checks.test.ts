import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import {
  assertHasBind,
  assertIsUnsecuredAndAlone,
  assertNoConflict,
  assertNoPendingRestart,
  assertStillDenies,
  validSettings,
} from '../../../src/setup/init/checks.js'
import { loadOnce } from '../../../src/config/index.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const encrypt = 'pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s='
const tokens = { initial_management: 'm', agent: 'a', config_file_service_registration: 'f', dns: 'd' }
const initFile = { server: true, encrypt, acl: { enabled: true, default_policy: 'deny', tokens } }

/** Loads the operator's file, after that of `muster init` if there is one. */
function load(t: Test, operators: object, own?: object) {
  const directory = temporaryDirectory(t)
  const ownFile = own && path.join(directory, '10-init.json5')
  if (ownFile !== undefined) fs.writeFileSync(ownFile, JSON.stringify(own))
  fs.writeFileSync(path.join(directory, 'mine.json'), JSON.stringify({ data_dir: '/none', ...operators }))
  return [loadOnce([directory]), ownFile] as const
}

const settingsOf = (t: Test, written: object) => validSettings(load(t, written)[0])

const conflicts: Readonly<Record<string, object>> = {
  'encrypt': { encrypt: `A${encrypt.slice(1)}` },
  ...Object.fromEntries(Object.keys(tokens).map(kind => [`acl.tokens.${kind}`, { acl: { tokens: { [kind]: 'x' } } }])),
  'acl.enabled': { acl: { enabled: false } },
  'acl.default_policy': { acl: { default_policy: 'allow' } },
  'join_token_file': { join_token_file: '/join.token' },
  'retry_join': { retry_join: ['10.0.0.2'] },
  'start_join': { start_join: ['10.0.0.2'] },
  'server': { server: false },
  'store.etcd.endpoints': { store: { etcd: { endpoints: ['http://10.0.0.2:2379'] } } },
  'bootstrap_expect': { server: true, bootstrap_expect: 3 },
  'primary_datacenter': { primary_datacenter: 'dc2' },
  'encrypt_verify_incoming': { encrypt_verify_incoming: false },
  'encrypt_verify_outgoing': { encrypt_verify_outgoing: false },
  'ports.http': { ports: { http: 0 } },
}

t.test(
  'muster init names a conflicting setting and its position, before and after it has written its file',
  async t => {
    for (const [key, written] of Object.entries(conflicts))
      for (const own of [undefined, initFile])
        t.throws(
          () => {
            assertNoConflict(...load(t, written, own))
          },
          { message: new RegExp(`^the setting "${key}" at .*mine.json:1 conflicts`) },
          key,
        )
  },
)

t.test('muster init accepts settings that agree with its own, and only a complete file of its name', async t => {
  const agreeing = { server: true, bootstrap_expect: 1, acl: { default_policy: 'deny' } }
  for (const own of [undefined, initFile])
    t.doesNotThrow(() => {
      assertNoConflict(...load(t, agreeing, own))
    })
  t.throws(() => {
    assertNoConflict(...load(t, {}, { server: true }))
  }, /exists, but lacks settings/)
  t.throws(() => {
    assertNoConflict(...load(t, { service: { nmae: 'web' } }))
  }, /has errors: .*mine.json/)
})

t.test('muster init accepts only a single server without other members, ACLs, a key or persisted tokens', async t => {
  const fresh = { settings: settingsOf(t, {}), isEncrypted: false, hasPersistedToken: false, others: [] }
  t.doesNotThrow(() => {
    assertIsUnsecuredAndAlone(fresh)
  })
  for (const [changes, message] of [
    [{ settings: { ...fresh.settings, dev: true } }, /runs with -dev/],
    [{ settings: settingsOf(t, { server: true, bootstrap_expect: 3 }) }, /already a server of a cluster$/],
    [{ others: ['n2'] }, /already a server of a cluster, with n2/],
    [{ settings: settingsOf(t, { acl: { enabled: true } }) }, /already has ACLs/],
    [{ isEncrypted: true }, /already has an encryption key/],
    [{ hasPersistedToken: true }, /tokens from an earlier set-up/],
  ] as const)
    t.throws(() => {
      assertIsUnsecuredAndAlone({ ...fresh, ...changes })
    }, message)
})

t.test(
  "muster init does not apply the operator's pending changes, ignore -bind, or claim a policy of deny",
  async t => {
    const running = settingsOf(t, {})
    t.doesNotThrow(() => {
      assertNoPendingRestart(running, settingsOf(t, { ...initFile, bind_addr: '10.0.0.1' }))
    })
    t.throws(() => {
      assertNoPendingRestart(running, settingsOf(t, { data_dir: '/other' }))
    }, /changes to data_dir yet/)
    t.throws(() => {
      assertHasBind(running, '10.0.0.1')
    }, /already sets bind_addr to 127.0.0.1/)
    t.throws(() => {
      assertStillDenies(running)
    }, /is now "allow"/)
  },
)

import t from 'tap'
import { changedKeys, exposureOf, securityOf } from '../../../src/config/decide/settings/guards.js'

const securityKeys = [
  'acl',
  'acl_default_policy',
  'enable_acl_replication',
  'encrypt',
  'encrypt_verify_incoming',
  'auto_encrypt',
  'join_token_file',
  'tls',
  'tls_min_version',
  'verify_incoming',
  'verify_incoming_https',
  'verify_outgoing',
  'verify_server_hostname',
  'server_name',
  'ca_file',
  'ca_path',
  'cert_file',
  'key_file',
]

const securityChanges = (written: Readonly<Record<string, unknown>>) => changedKeys(securityOf({}), securityOf(written))

void t.test('a change to a key for ACLs, encryption or TLS is a security change, and others are not', async t => {
  for (const key of securityKeys) t.strictSame(securityChanges({ [key]: true, log_level: 'WARN' }), [key], key)
  t.strictSame(securityChanges({ ports: { http: 1, https: 2 } }), ['ports.https'])
  t.strictSame(securityChanges({ mirror: { address: 'a', ca_file: 'b' } }), ['mirror.ca_file'])
  t.strictSame(securityChanges({ store: { etcd: { prefix: 'a', key_file: 'b' } } }), ['store.etcd.key_file'])
  t.strictSame(changedKeys(securityOf({ verify_incoming: true }), securityOf({})), ['verify_incoming'], 'a removal')
})

void t.test('the listen addresses and remote scripts expose the agent', async t => {
  const written = { client_addr: '0.0.0.0', addresses: { http: '::' }, enable_script_checks: true }
  t.strictSame(exposureOf({ ...written, node_name: 'a' }), written)
})

import t from 'tap'
import { merge } from '../../src/config/combine/merge.js'
import { resolve } from '../../src/config/resolve/index.js'
import type { Diagnostic, Settings } from '../../src/config/index.js'

/** Resolves settings as an agent does at its start, or as `validate` does for single files. */
function attempt(
  value: Record<string, unknown>,
  starts = true,
): { readonly tls: Settings['tls'] | undefined; readonly found: readonly Diagnostic[] } {
  const { settings, diagnostics } = resolve(merge([{ value }]), {
    hostname: 'host-1',
    dev: true,
    partial: !starts,
    interfaces: starts ? () => [] : undefined,
    kindOf: () => 'nothing',
  })
  return { tls: settings?.tls, found: diagnostics }
}

const pair = { cert_file: 'flat-cert', key_file: 'flat-key', ca_file: 'flat-ca' }

t.test("a listener's TLS block overrides tls.defaults, which overrides the top-level keys", t => {
  t.match(attempt(pair).tls, {
    https: { certFile: 'flat-cert', caFile: 'flat-ca', tlsMinVersion: 'TLSv1.2', verifyIncoming: false },
    internalRpc: { certFile: 'flat-cert', verifyIncoming: false, verifyOutgoing: false, verifyServerHostname: false },
    serverName: 'host-1',
  })
  const { tls } = attempt({
    ...pair,
    verify_incoming: true,
    tls_min_version: 'tls13',
    tls: {
      defaults: { cert_file: 'default-cert', tls_min_version: 'TLSv1_1', verify_incoming: false },
      https: { cert_file: 'https-cert', tls_min_version: 'TLS_AUTO' },
      server_name: 'name',
    },
  })
  t.match(tls, {
    https: { certFile: 'https-cert', keyFile: 'flat-key', tlsMinVersion: 'TLSv1.2', verifyIncoming: false },
    internalRpc: { certFile: 'default-cert', tlsMinVersion: 'TLSv1.1' },
    serverName: 'name',
  })
  t.match(attempt({ ...pair, verify_incoming_https: true }).tls, {
    https: { verifyIncoming: true },
    internalRpc: { verifyIncoming: false },
  })
  t.match(attempt({ ...pair, verify_incoming_rpc: true }).tls, {
    https: { verifyIncoming: false },
    internalRpc: { verifyIncoming: true, verifyOutgoing: false },
  })
  t.match(attempt({ ...pair, tls: { internal_rpc: { verify_server_hostname: true } } }).tls?.internalRpc, {
    verifyIncoming: false,
    verifyOutgoing: true,
    verifyServerHostname: true,
  })
  const suites = 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256'
  t.strictSame(attempt({ tls_cipher_suites: suites }).tls?.https.tlsCipherSuites, [
    'ECDHE-RSA-AES128-GCM-SHA256',
    'ECDHE-ECDSA-CHACHA20-POLY1305',
  ])
  t.end()
})

const { ca_file: _, ...withoutCa } = pair
const invalidSettings: readonly (readonly [
  Record<string, unknown>,
  string,
  string,
  byValidate: 'error' | 'warning',
])[] = [
  [
    { verify_incoming: true, ...withoutCa },
    'verify_incoming',
    'VerifyIncoming set but no CA certificates were provided',
    'warning',
  ],
  [
    { tls: { https: { verify_incoming: true, ca_file: 'a' } } },
    'tls.https.verify_incoming',
    'VerifyIncoming requires either a Cert and Key pair in the configuration file, or auto_encrypt/auto_config be enabled',
    'warning',
  ],
  [
    { tls: { internal_rpc: { verify_incoming: true }, https: pair } },
    'tls.internal_rpc.verify_incoming',
    'VerifyIncoming set but no CA certificates were provided',
    'warning',
  ],
  [
    { verify_server_hostname: true },
    'verify_server_hostname',
    'VerifyOutgoing set, and no CA certificate provided!',
    'warning',
  ],
  [
    { tls_min_version: 'x' },
    'tls_min_version',
    'TLSMinVersion: value x not supported, please specify one of [tls10, tls11, tls12, tls13]',
    'error',
  ],
  [
    { tls_cipher_suites: 'FOO', ports: { https: 8501 } },
    'tls_cipher_suites',
    'tls_cipher_suites: invalid tls cipher suites: unsupported cipher "FOO"',
    'error',
  ],
  [
    { ports: { https: 8500 }, ...pair },
    'ports.https',
    'HTTPS address 127.0.0.1:8500 already configured for HTTP',
    'error',
  ],
]
for (const [value, key, message, byValidate] of invalidSettings) {
  t.test(`the agent does not start with an invalid ${key}: ${message}`, t => {
    const started = attempt(value)
    t.equal(started.tls, undefined)
    t.match(
      started.found.find(one => one.key === key),
      { severity: 'error', message },
    )
    t.match(
      attempt(value, false).found.find(one => one.key === key),
      { severity: byValidate, message },
    )
    t.end()
  })
}

t.test('each verify_* key turns verification on, and is an error without the files that it needs', async t => {
  const errorsOf = (value: Record<string, unknown>) => attempt(value).found.map(({ message }) => message)
  t.match(attempt({ ...pair, verify_outgoing: true }).tls, { internalRpc: { verifyOutgoing: true } })
  for (const key of ['verify_incoming', 'verify_incoming_https', 'verify_incoming_rpc']) {
    t.match(errorsOf({ ...pair, ca_file: '', [key]: true }), [/no CA certificates/], key)
    for (const files of [{}, { cert_file: 'cert' }, { key_file: 'key' }])
      t.match(errorsOf({ ...files, ca_file: 'ca', [key]: true }).join(), /requires either a Cert and Key pair/, key)
    t.strictSame(errorsOf({ ...pair, ca_file: '', ca_path: 'cas', [key]: true }), [], key)
  }
  t.match(errorsOf({ server: false, auto_encrypt: { tls: true } }).join(), /no CA certificate provided/)
})

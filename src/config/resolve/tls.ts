import {
  cipherSuites,
  tlsVersions,
  type TlsSettings,
  type TlsVersion,
  type AgentTls,
  type ListenerTls,
} from '../../lib/net/certificates/tls-settings.js'
import { quote } from '../read/key-diagnostic.js'
import type { SettingsReader } from './settings-reader.js'

/** Resolves the TLS settings for the HTTPS API, RPC between agents, and checks. */
export function resolveTls(reader: SettingsReader, nodeName: string) {
  const verifyServerHostname = reader.flag(effectiveKey(reader, 'internal_rpc', 'verify_server_hostname'))
  const settings = {
    https: { ...resolveListener(reader, 'https'), verifyIncoming: verifiesIncoming(reader, 'https') },
    /** For RPC between agents. Checks use its files if {@link enableAgentTlsForChecks} is set. */
    internalRpc: {
      ...resolveListener(reader, 'internal_rpc'),
      verifyIncoming: verifiesIncoming(reader, 'internal_rpc'),
      verifyOutgoing: verifyServerHostname || reader.flag(effectiveKey(reader, 'internal_rpc', 'verify_outgoing')),
      verifyServerHostname,
    },
    enableAgentTlsForChecks:
      reader.written('tls.enable_agent_tls_for_checks') === true || reader.flag('enable_agent_tls_for_checks'),
    /** The default name that those checks expect in a certificate. */
    serverName: reader.text('tls.server_name') || reader.text('server_name') || nodeName,
  }
  const { https } = settings
  checkVerification(reader, settings)
  rejectCurves(reader)
  if (reader.number('ports.https') >= 0 && (https.certFile === '' || https.keyFile === '')) {
    reader.report('ports.https', {
      severity: 'warning',
      code: 'no-certificate',
      message: '"ports.https" is on, but the agent has no certificate, and every handshake will fail',
      hint: 'set "cert_file" and "key_file"; "muster tls cert create -server" creates them',
    })
  }
  return settings
}

type Listener = 'https' | 'internal_rpc'

/** Returns the keys that can hold a listener's setting, in order of precedence. */
const candidateKeys = (listener: Listener, name: string): readonly string[] => [
  `tls.${listener}.${name}`,
  `tls.defaults.${name}`,
  name,
]

/** Returns the key that holds a listener's setting. Falls back to the top-level key, which has the default. */
const effectiveKey = (reader: SettingsReader, listener: Listener, name: string): string =>
  candidateKeys(listener, name).find(key => reader.written(key) !== undefined) ?? name

function resolveListener(reader: SettingsReader, listener: Listener): TlsSettings {
  const text = (name: string): string => reader.text(effectiveKey(reader, listener, name))
  return {
    caFile: text('ca_file'),
    caPath: text('ca_path'),
    certFile: text('cert_file'),
    keyFile: text('key_file'),
    tlsMinVersion: resolveVersion(reader, effectiveKey(reader, listener, 'tls_min_version')),
    tlsCipherSuites: resolveSuites(reader, effectiveKey(reader, listener, 'tls_cipher_suites')),
  }
}

/** Top-level keys that set `verify_incoming` for one listener. */
const verifyIncomingOf = { https: 'verify_incoming_https', internal_rpc: 'verify_incoming_rpc' } as const

function verifiesIncoming(reader: SettingsReader, listener: Listener): boolean {
  const key = effectiveKey(reader, listener, 'verify_incoming')
  return reader.flag(key) || (key === 'verify_incoming' && reader.flag(verifyIncomingOf[listener]))
}

/** Accepts `tls12`, or `TLSv1_2` as used in `tls` blocks. `TLS_AUTO` means the default. */
function resolveVersion(reader: SettingsReader, key: string): TlsVersion {
  const text = reader.text(key)
  const name = text.replace(/^TLSv1_([0-3])$/, 'tls1$1').replace(/^(TLS_AUTO)?$/, 'tls12')
  if (Object.hasOwn(tlsVersions, name)) return tlsVersions[name as keyof typeof tlsVersions]
  reader.report(key, {
    code: 'bad-value',
    message: `TLSMinVersion: value ${text} not supported, please specify one of [${Object.keys(tlsVersions).join(', ')}]`,
  })
  return tlsVersions.tls12
}

function resolveSuites(reader: SettingsReader, key: string): readonly string[] {
  const names = reader
    .text(key)
    .split(',')
    .map(name => name.trim())
    .filter(name => name !== '')
  for (const name of names.filter(name => !Object.hasOwn(cipherSuites, name))) {
    reader.report(key, {
      code: 'bad-value',
      message: `tls_cipher_suites: invalid tls cipher suites: unsupported cipher ${quote(name)}`,
      hint: `supported suites are ${Object.keys(cipherSuites).join(', ')}; TLS 1.3 suites are not configurable`,
    })
  }
  return names.flatMap(name => cipherSuites[name] ?? [])
}

/** Ignoring the setting would allow key exchanges that the operator has ruled out. */
function rejectCurves(reader: SettingsReader): void {
  for (const key of ['defaults', 'https', 'internal_rpc'].map(block => `tls.${block}.tls_ecdh_curves`))
    if (reader.text(key) !== '')
      reader.report(key, {
        code: 'bad-value',
        message: `"${key}" is not supported: muster offers the key exchanges of its Node.js`,
        hint: 'remove it if those are acceptable',
      })
}

/** Verifying peers requires a CA, and verifying incoming connections also requires the agent's own certificate. */
function checkVerification(
  reader: SettingsReader,
  { https, internalRpc }: { readonly https: ListenerTls; readonly internalRpc: AgentTls },
): void {
  const rejectedKeys = new Set<string>()
  const reject = (listener: Listener, names: readonly string[], message: string, hint: string): void => {
    const keys = [...names.flatMap(name => candidateKeys(listener, name)), verifyIncomingOf[listener]]
    const key = keys.find(one => reader.written(one) === true) ?? names[0] ?? ''
    // A top-level key applies to both listeners, so report it only once.
    if (rejectedKeys.has(key)) return
    rejectedKeys.add(key)
    reader.reportMissing(key, { code: 'no-certificate', message, hint })
  }
  const caHint = (peers: string): string => `set "ca_file" to the CA of ${peers}`
  for (const [listener, { verifyIncoming, caFile, caPath, certFile, keyFile }] of [
    ['https', https],
    ['internal_rpc', internalRpc],
  ] as const) {
    if (!verifyIncoming) continue
    if (caFile === '' && caPath === '') {
      const message = 'VerifyIncoming set but no CA certificates were provided'
      reject(listener, ['verify_incoming'], message, caHint('the clients'))
    } else if ((certFile === '' || keyFile === '') && !reader.flag('auto_encrypt.tls')) {
      const message =
        'VerifyIncoming requires either a Cert and Key pair in the configuration file, or auto_encrypt/auto_config be enabled'
      const hint = 'set "cert_file" and "key_file"; "muster tls cert create -server" creates them'
      reject(listener, ['verify_incoming'], message, hint)
    }
  }
  const { verifyOutgoing, caFile, caPath } = internalRpc
  if ((verifyOutgoing || reader.flag('auto_encrypt.tls')) && caFile === '' && caPath === '') {
    const names = ['verify_outgoing', 'verify_server_hostname']
    reject('internal_rpc', names, 'VerifyOutgoing set, and no CA certificate provided!', caHint('the servers'))
  }
}

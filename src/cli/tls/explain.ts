import { errorCode } from '../../lib/errors.js'
import { certificateError } from '../../lib/net/certificates/certificate-errors.js'

export interface ClientTlsSetup {
  readonly hasCa: boolean
  readonly hasCertificate: boolean
}

export interface TlsExplanation {
  readonly message: string
  readonly hint: string
}

/** Handshake alerts, matched by their OpenSSL messages, and their explanations. */
const alerts: readonly (readonly [
  pattern: RegExp,
  explain: (address: string, setup: ClientTlsSetup) => TlsExplanation,
])[] = [
  [
    /alert certificate required|alert handshake failure/,
    (address, { hasCertificate }) =>
      hasCertificate
        ? { message: `the agent at ${address} rejected the client certificate`, hint: clientCertHint }
        : {
            message: `the agent at ${address} requires a client certificate`,
            hint: 'specify one with -client-cert and -client-key; "muster tls cert create -cli" creates them',
          },
  ],
  [
    /alert (bad certificate|unknown ca|certificate (unknown|expired)|unsupported certificate)/,
    address => ({ message: `the agent at ${address} rejected the client certificate`, hint: clientCertHint }),
  ],
  [
    /alert protocol version|unsupported protocol/,
    address => ({
      message: `the agent at ${address} supports no TLS version in common with this client`,
      hint: 'check its "tls_min_version" setting',
    }),
  ],
  [
    /wrong version number|packet length too long|http request/,
    address => ({
      message: `the server at ${address} does not speak TLS`,
      hint: 'write http:// instead of https://, and unset CONSUL_HTTP_SSL',
    }),
  ],
]

const clientCertHint =
  'use -client-cert and -client-key with a valid certificate signed by a CA in the "ca_file" of the agent'

/** Explains a failed TLS connection. Returns undefined if TLS is not the cause. */
export function explainTls(error: Error, address: string, setup: ClientTlsSetup): TlsExplanation | undefined {
  const code = errorCode(error) ?? ''
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return wrongName(error, address)
  const reason = certificateError(code)
  if (reason !== undefined) {
    return {
      message: `the certificate of the agent at ${address} is not trusted: ${reason}`,
      hint: /EXPIRED|NOT_YET_VALID/.test(code)
        ? 'renew the "cert_file" of the agent, or correct the clocks'
        : setup.hasCa
          ? 'the CA in -ca-file or -ca-path did not sign it: specify the CA that did'
          : 'specify the CA that signed it with -ca-file (MUSTER_CACERT, CONSUL_CACERT)',
    }
  }
  const alert = alerts.find(([pattern]) => pattern.test(error.message))
  if (alert !== undefined) return alert[1](address, setup)
  // Node.js closes the connection without an alert if it does not trust the client certificate.
  if (code === 'ECONNRESET' && setup.hasCertificate)
    return {
      message: `the agent at ${address} closed the connection after receiving the client certificate`,
      hint: clientCertHint,
    }
  return undefined
}

function wrongName(error: Error, address: string): TlsExplanation {
  const names = namesIn(error)
  const [first = 'NAME'] = names
  return {
    message: `the certificate of the agent at ${address} is for other names: ${names.join(', ')}`,
    hint: `connect using one of them, or set the expected name: -tls-server-name=${first}`,
  }
}

/** Returns the subject alternative names of the certificate attached to an error. */
function namesIn(error: Error): readonly string[] {
  const { cert } = error as { readonly cert?: { readonly subjectaltname?: unknown } }
  const text = cert?.subjectaltname
  return typeof text === 'string' ? text.split(', ').map(name => name.replace(/^[^:]*:/, '')) : []
}

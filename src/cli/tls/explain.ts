import { errorCode } from '../../lib/errors.js'
import { certificateError } from '../../lib/net/certificates/certificate-errors.js'

export interface ClientTlsSetup {
  readonly authority: boolean
  readonly certificate: boolean
}

export interface TlsExplanation {
  readonly message: string
  readonly hint: string
}

/** Handshake alerts, matched by their OpenSSL messages, and their explanations. */
const alerts: readonly (readonly [words: RegExp, explain: (at: string, shown: ClientTlsSetup) => TlsExplanation])[] = [
  [
    /alert certificate required|alert handshake failure/,
    (at, { certificate }) =>
      certificate
        ? { message: `the agent at ${at} rejected the client certificate`, hint: accepted }
        : {
            message: `the agent at ${at} requires a client certificate`,
            hint: 'specify one with -client-cert and -client-key; "muster tls cert create -cli" creates them',
          },
  ],
  [
    /alert (bad certificate|unknown ca|certificate (unknown|expired)|unsupported certificate)/,
    at => ({ message: `the agent at ${at} rejected the client certificate`, hint: accepted }),
  ],
  [
    /alert protocol version|unsupported protocol/,
    at => ({
      message: `the agent at ${at} supports no TLS version in common with this client`,
      hint: 'check its "tls_min_version" setting',
    }),
  ],
  [
    /wrong version number|packet length too long|http request/,
    at => ({
      message: `the server at ${at} does not speak TLS`,
      hint: 'write http:// instead of https://, and unset CONSUL_HTTP_SSL',
    }),
  ],
]

const accepted =
  'use -client-cert and -client-key with a valid certificate signed by a CA in the "ca_file" of the agent'

/** Explains a failed TLS connection. Returns undefined if TLS is not the cause. */
export function explainTls(error: Error, at: string, shown: ClientTlsSetup): TlsExplanation | undefined {
  const code = errorCode(error) ?? ''
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return wrongName(error, at)
  const fault = certificateError(code)
  if (fault !== undefined) {
    return {
      message: `the certificate of the agent at ${at} is not trusted: ${fault}`,
      hint: /EXPIRED|NOT_YET_VALID/.test(code)
        ? 'renew the "cert_file" of the agent, or correct the clocks'
        : shown.authority
          ? 'the CA in -ca-file or -ca-path did not sign it: specify the CA that did'
          : 'specify the CA that signed it with -ca-file (MUSTER_CACERT, CONSUL_CACERT)',
    }
  }
  const refused = alerts.find(([words]) => words.test(error.message))
  if (refused !== undefined) return refused[1](at, shown)
  // Node.js closes the connection without an alert if it does not trust the client certificate.
  if (code === 'ECONNRESET' && shown.certificate)
    return {
      message: `the agent at ${at} closed the connection after receiving the client certificate`,
      hint: accepted,
    }
  return undefined
}

function wrongName(error: Error, at: string): TlsExplanation {
  const names = namesIn(error)
  const [first = 'NAME'] = names
  return {
    message: `the certificate of the agent at ${at} is for other names: ${names.join(', ')}`,
    hint: `connect using one of them, or set the expected name: -tls-server-name=${first}`,
  }
}

/** Returns the subject alternative names of the certificate attached to an error. */
function namesIn(error: Error): readonly string[] {
  const { cert } = error as { readonly cert?: { readonly subjectaltname?: unknown } }
  const text = cert?.subjectaltname
  return typeof text === 'string' ? text.split(', ').map(name => name.replace(/^[^:]*:/, '')) : []
}

import { errorCode } from '../../common/errors.js'
import { trustFault } from '../../common/trust-fault.js'

/** What the command line did TLS with. */
export interface Shown {
  /** Whether it was told whom to trust. */
  readonly authority: boolean
  /** Whether it has a certificate to show. */
  readonly certificate: boolean
}

/** What is wrong, as a sentence about the agent at some place, and which flag helps. */
export interface Explained {
  readonly message: string
  readonly hint: string
}

/** Alerts by which a server refuses a handshake, and what they mean, by the words that OpenSSL has for them. */
const alerts: readonly (readonly [words: RegExp, explain: (at: string, shown: Shown) => Explained])[] = [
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

const accepted = 'use -client-cert and -client-key with a valid certificate signed by a CA in the "ca_file" of the agent'

/** Why a TLS connection failed; undefined where TLS is not the reason. */
export function explainTls(error: Error, at: string, shown: Shown): Explained | undefined {
  const code = errorCode(error) ?? ''
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return wrongName(error, at)
  const fault = trustFault(code)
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
  // Node.js closes the connection to a client whose certificate it does not trust, without a word.
  if (code === 'ECONNRESET' && shown.certificate)
    return { message: `the agent at ${at} closed the connection after receiving the client certificate`, hint: accepted }
  return undefined
}

function wrongName(error: Error, at: string): Explained {
  const names = namesIn(error)
  const [first = 'NAME'] = names
  return {
    message: `the certificate of the agent at ${at} is for other names: ${names.join(', ')}`,
    hint: `connect using one of them, or set the expected name: -tls-server-name=${first}`,
  }
}

/** The names of the certificate that an error is about. */
function namesIn(error: Error): readonly string[] {
  const { cert } = error as { readonly cert?: { readonly subjectaltname?: unknown } }
  const text = cert?.subjectaltname
  return typeof text === 'string' ? text.split(', ').map(name => name.replace(/^[^:]*:/, '')) : []
}

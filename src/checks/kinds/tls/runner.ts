import type { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { printable } from '../../../lib/text/printable.js'
import { noSecrets, type SecretMask } from '../../../lib/text/secret-values.js'
import { readAddress } from '../../../lib/net/service-ports.js'
import { withDeadline } from '../../../lib/async/with-deadline.js'
import { certificateError } from '../../../lib/net/certificates/certificate-errors.js'
import { dial } from '../../../lib/net/dial.js'
import { dialError } from '../../../lib/net/dial-error.js'
import { checkTls } from '../../check-tls.js'
import type { CheckResult, PolledKind } from '../../types.js'
import { chainOf, expiryOf, sentCertificates } from './chain.js'
import { day, statusOfExpiry } from './limits.js'
import { critical, dialTimedOut } from '../../results.js'

type Options = Parameters<PolledKind<'tls'>['run']>[0]

/** Maximum length of a certificate name in the output, since an untrusted peer chooses it. */
const maxNameLength = 200

interface HandshakeResult {
  readonly sent: readonly X509Certificate[]
  /** The OpenSSL or Node error code if the certificate is not trusted. */
  readonly trustError: string | undefined
}

/**
 * Checks a server's certificate: passing while the first expiry in its chain is beyond the limits, and critical if it
 * is expired, untrusted or unavailable.
 */
export const tls: PolledKind<'tls'> = {
  type: 'tls',
  async run(options, { signal, secrets = noSecrets, tls: agentTls }) {
    const endpoint = await readAddress(options.address, 'tcp')
    if (typeof endpoint === 'string') return critical(endpoint)
    const result = await withDeadline<HandshakeResult | { readonly error: unknown }>(signal, options.timeout, done =>
      // Accept an untrusted certificate here, so that the output can name it.
      dial(
        { ...endpoint, timeoutMs: options.timeout, tls: { ...checkTls(options, agentTls), rejectUnauthorized: false } },
        outcome => {
          done(outcome instanceof Error ? { error: outcome } : handshakeResult(outcome as TLSSocket))
        },
      ),
    )
    if (result === 'timeout' || result === 'aborted') return dialTimedOut(options)
    if ('error' in result) return critical(dialError('tcp', options.address, result.error))
    const { trustError } = result
    const [certificate, ...issuers] = result.sent
    if (certificate === undefined) return critical(`${options.address} presents no certificate`)
    const now = Date.now()
    // If the chain was verified, it does not depend on an issuer that has expired.
    const candidates = trustError === undefined ? issuers.filter(issuer => expiryOf(issuer) > now) : issuers
    const chain = chainOf(certificate, candidates, agentTls.trustedCas(), now)
    return evaluateChain({ certificate, chain, trustError }, options, secrets, now)
  },
}

function handshakeResult(socket: TLSSocket): HandshakeResult {
  // Node types this as an Error, but sets a string code.
  const trustError: unknown = socket.authorizationError
  return {
    sent: sentCertificates(socket),
    trustError: socket.authorized ? undefined : String(trustError),
  }
}

interface ServerChain extends Pick<HandshakeResult, 'trustError'> {
  readonly certificate: X509Certificate
  readonly chain: readonly X509Certificate[]
}

/** `now` is in Unix milliseconds. */
function evaluateChain(
  { certificate, chain, trustError }: ServerChain,
  options: Options,
  secrets: SecretMask,
  now: number,
): CheckResult {
  const first = chain.reduce((earliest, one) => (expiryOf(one) < expiryOf(earliest) ? one : earliest))
  const expiresAt = expiryOf(first)
  const own = `The certificate "${nameOf(certificate, secrets)}" of ${options.address}`
  const prefix = first === certificate ? own : `${own} depends on the CA "${nameOf(first, secrets)}", which`
  if (Number.isNaN(expiresAt)) return critical(`${prefix} does not say when it expires`)
  if (expiresAt <= now) return critical(`${prefix} expired on ${dateOf(first)}`)
  if (trustError !== undefined && !options.tlsSkipVerify)
    return critical(
      `${own}, which expires on ${dateOf(certificate)}, is not trusted: ${certificateError(trustError) ?? trustError}`,
    )
  const remainingMs = expiresAt - now
  const lifetimeMs = expiryOf(certificate) - Date.parse(certificate.validFrom)
  return {
    status: statusOfExpiry(options, remainingMs, lifetimeMs),
    output: `${prefix} expires on ${dateOf(first)}, ${inDays(Math.floor(remainingMs / day))}`,
  }
}

const dateOf = (certificate: X509Certificate): string => new Date(expiryOf(certificate)).toISOString().slice(0, 10)

const inDays = (days: number): string =>
  days === 0 ? 'in less than a day' : days === 1 ? 'in 1 day' : `in ${days} days`

/** Returns the common name, or else the first subject alternative name. */
function nameOf(certificate: X509Certificate, secrets: SecretMask): string {
  const { subject, subjectaltname: names = '' } = certificate.toLegacyObject()
  const common = [subject.CN as string | readonly string[] | undefined].flat()[0]
  return secrets.mask(printable(common ?? names.split(', ')[0] ?? ''), 0, maxNameLength)
}

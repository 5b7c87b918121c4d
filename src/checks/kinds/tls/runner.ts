import type { PeerCertificate, TLSSocket } from 'node:tls'
import { formatDuration, milliseconds } from '../../../lib/time/duration.js'
import { printable } from '../../../lib/text/printable.js'
import { noSecrets, type SecretMask } from '../../../lib/text/secret-values.js'
import { readAddress } from '../../../lib/net/service-ports.js'
import { withDeadline } from '../../../lib/async/with-deadline.js'
import { certificateError } from '../../../lib/net/certificates/certificate-errors.js'
import { dial } from '../../../lib/net/dial.js'
import { dialError } from '../../../lib/net/dial-error.js'
import { checkTls } from '../../check-tls.js'
import type { CheckResult, PolledKind } from '../../types.js'

type Options = Parameters<PolledKind<'tls'>['run']>[0]

const day = 86_400_000

/** Maximum length of a certificate name in the output, since an untrusted peer chooses it. */
const maxNameLength = 200

interface HandshakeResult {
  readonly certificate: PeerCertificate
  /** The OpenSSL or Node error code if the certificate is not trusted. */
  readonly trustError: string | undefined
}

/**
 * Checks a server's certificate: passing while its remaining days exceed the thresholds, and critical if it is expired,
 * untrusted or unavailable.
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
    if (result === 'timeout' || result === 'aborted')
      return critical(`dial tcp ${options.address}: timed out after ${formatDuration(milliseconds(options.timeout))}`)
    if ('error' in result) return critical(dialError('tcp', options.address, result.error))
    return evaluateCertificate(result, options, secrets, Date.now())
  },
}

function handshakeResult(socket: TLSSocket): HandshakeResult {
  // Node types this as an Error, but sets a string code.
  const trustError: unknown = socket.authorizationError
  return { certificate: socket.getPeerCertificate(), trustError: socket.authorized ? undefined : String(trustError) }
}

const critical = (output: string): CheckResult => ({ status: 'critical', output })

/** `now` is in Unix milliseconds. */
function evaluateCertificate(
  { certificate, trustError }: HandshakeResult,
  options: Options,
  secrets: SecretMask,
  now: number,
): CheckResult {
  const expiresAt = Date.parse(certificate.valid_to)
  const prefix = `The certificate "${nameOf(certificate, secrets)}" of ${options.address}`
  if (Number.isNaN(expiresAt)) return critical(`${prefix} does not say when it expires`)
  const expiryDate = new Date(expiresAt).toISOString().slice(0, 10)
  if (expiresAt <= now) return critical(`${prefix} expired on ${expiryDate}`)
  if (trustError !== undefined && !options.tlsSkipVerify)
    return critical(
      `${prefix}, which expires on ${expiryDate}, is not trusted: ${certificateError(trustError) ?? trustError}`,
    )
  const remainingMs = expiresAt - now
  const status =
    remainingMs < options.criticalDays * day
      ? 'critical'
      : remainingMs < options.warningDays * day
        ? 'warning'
        : 'passing'
  return { status, output: `${prefix} expires on ${expiryDate}, ${inDays(Math.floor(remainingMs / day))}` }
}

const inDays = (days: number): string =>
  days === 0 ? 'in less than a day' : days === 1 ? 'in 1 day' : `in ${days} days`

/** Returns the common name, or else the first subject alternative name. */
function nameOf({ subject, subjectaltname: names = '' }: PeerCertificate, secrets: SecretMask): string {
  const common = [subject.CN as string | readonly string[] | undefined].flat()[0]
  return secrets.mask(printable(common ?? names.split(', ')[0] ?? ''), 0, maxNameLength)
}

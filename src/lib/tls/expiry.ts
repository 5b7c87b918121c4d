import { X509Certificate } from 'node:crypto'
import type { TlsFiles } from '../net/certificates/tls-settings.js'
import type { Problem } from '../problem.js'

const dayMs = 86_400_000
/**
 * When to warn: this many days before the expiry, or in the last `lifetimeShare` of a certificate's lifetime. A CA
 * takes longer to replace, since every agent needs the new one.
 */
export const expiryWarning = { certificateDays: 14, caDays: 30, lifetimeShare: 0.1 } as const
/** A certificate with a shorter lifetime in days is renewed by a program, so only its last tenth counts. */
const shortLifetimeDays = 7
/** A larger bundle is a system's, which often holds expired CAs that nobody uses. */
const maxOwnCas = 10
/** A new certificate may come from a machine whose clock is this many milliseconds ahead. */
const clockToleranceMs = 60_000

/** PEM texts, which may each hold several certificates. */
export interface Certificates {
  readonly ca?: readonly string[] | undefined
  readonly cert?: string | undefined
}

/**
 * Returns a function that lists the certificates and CAs that are not valid yet, have expired or expire soon at a time
 * in Unix milliseconds. The certificates are parsed once.
 */
export function expiriesOf(
  { ca = [], cert = '' }: Certificates,
  { caFile, caPath = '', certFile = '' }: Pick<TlsFiles, 'caFile'> & Partial<TlsFiles>,
): (now: number) => readonly Problem[] {
  const chain = parse(cert)
  const cas = ca.flatMap(parse)
  const isIssuer = (one: X509Certificate): boolean => chain.some(issued => issued.checkIssued(one))
  const watched = [
    ...chain.map((one, at) => ({ one, subject: certFile, isCa: at > 0, isNeeded: true })),
    ...cas
      .filter(one => cas.length <= maxOwnCas || isIssuer(one))
      .map(one => ({ one, subject: caFile || caPath, isCa: true, isNeeded: cas.length === 1 || isIssuer(one) })),
  ].map(({ one, ...rest }) => {
    const from = Date.parse(one.validFrom)
    const until = Date.parse(one.validTo)
    const { certificateDays, caDays, lifetimeShare } = expiryWarning
    const days = rest.isCa ? caDays : until - from > shortLifetimeDays * dayMs ? certificateDays : 0
    const name = rest.isCa ? `the CA "${one.subject.replaceAll('\n', ', ')}"` : 'the certificate'
    const noticeMs = Math.max(days * dayMs, rest.isCa ? 0 : (until - from) * lifetimeShare)
    return { ...rest, name, from, until, warnsAt: until - noticeMs }
  })
  const notYetValid = (now: number): readonly Problem[] =>
    watched
      .filter(({ from, isNeeded }) => isNeeded && from > now + clockToleranceMs)
      .map(({ subject, name, from }) => ({
        code: 'certificate-not-yet-valid',
        subject,
        cause: `${name} in ${subject} is not valid before ${new Date(from).toISOString()}`,
        remedy:
          'check the clock of this machine; if it is right, create the certificate again where the clock is right too',
      }))
  const expiring = (now: number): readonly Problem[] =>
    watched
      .filter(({ warnsAt }) => now > warnsAt)
      .map(({ subject, name, until, isCa, isNeeded }) => ({
        code: now >= until && isNeeded ? 'certificate-expired' : 'certificate-expiring',
        subject,
        cause: `${name} in ${subject} ${now >= until ? 'expired' : 'expires'} at ${new Date(until).toISOString()}`,
        remedy: isCa
          ? 'add a new CA on all agents, replace the certificates that the old CA signed, and then remove the old CA'
          : 'replace the file with a renewed certificate',
      }))
  return now => [...notYetValid(now), ...expiring(now)]
}

const parse = (pem: string): readonly X509Certificate[] =>
  (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map(one => new X509Certificate(one))

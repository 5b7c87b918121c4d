import { X509Certificate } from 'node:crypto'
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls'
import { certificatesIn } from '../../../lib/text/pem-certificates.js'

/** Limits the work that a server can cause. Real chains have two to five certificates. */
const maxCertificates = 16

export const expiryOf = (certificate: X509Certificate): number => Date.parse(certificate.validTo)

const parsedCas = new WeakMap<readonly string[], readonly X509Certificate[]>()

/** Returns the server's certificate, followed by the issuers that it has sent. */
export function sentCertificates(socket: TLSSocket): readonly X509Certificate[] {
  const sent = new Set<Buffer>()
  // `getPeerX509Certificate` leaks the chain in Node.js 20. A self-signed certificate is its own issuer.
  let next: Partial<DetailedPeerCertificate> | undefined = socket.getPeerCertificate(true)
  while (next?.raw !== undefined && !sent.has(next.raw) && sent.size < maxCertificates) {
    sent.add(next.raw)
    next = next.issuerCertificate
  }
  return [...sent].map(der => new X509Certificate(der))
}

/**
 * Returns the path from a server's certificate towards a trusted CA. Node.js does not expose the path that OpenSSL has
 * verified. Like OpenSSL, this prefers a trusted issuer to one that the server has sent, and thus leaves out a
 * superfluous certificate, such as an old cross-signature.
 * @param trustedCas in PEM
 */
export function chainOf(
  own: X509Certificate,
  sent: readonly X509Certificate[],
  trustedCas: readonly string[],
  now: number,
): readonly X509Certificate[] {
  const trusted = parsedCas.get(trustedCas) ?? certificatesIn(trustedCas.join('\n'))
  parsedCas.set(trustedCas, trusted)
  const chain = [own]
  let last = own
  while (last.subject !== last.issuer && chain.length < maxCertificates) {
    const anchor = latestIssuer(last, trusted)
    const isFinal = trusted.includes(last) || (anchor !== undefined && expiryOf(anchor) > now)
    const issuer = isFinal ? anchor : (latestIssuer(last, sent) ?? anchor)
    if (issuer === undefined) break
    chain.push(issuer)
    last = issuer
  }
  return chain
}

const latestIssuer = (certificate: X509Certificate, candidates: readonly X509Certificate[]) =>
  candidates
    .filter(candidate => certificate.checkIssued(candidate) && certificate.verify(candidate.publicKey))
    .sort((a, b) => expiryOf(b) - expiryOf(a))[0]

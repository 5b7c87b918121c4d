import { X509Certificate } from 'node:crypto'
import { MusterError } from '../errors.js'

/** From a BEGIN line to the next marker, or an END line that has no BEGIN. */
const certificateBlock =
  /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE[^-]*(?:-----[^-]*)?(?:-----END [A-Z0-9 ]+-----)?|-----END (?:TRUSTED |X509 )?CERTIFICATE-----/g

/** A certificate of a bundle, and its PEM block in the form that OpenSSL reads. */
interface BundleEntry {
  readonly certificate: X509Certificate
  readonly pem: string
}

/**
 * The certificates of a PEM bundle, in order, without the text and other blocks around them. Node.js stops silently at
 * the first block that it cannot parse, so every bundle goes through here.
 * @throws MusterError BAD_PEM if there is no certificate or one is damaged
 */
export const certificateChain = (text: string): string =>
  parseBundle(text)
    .map(({ pem }) => pem)
    .join('')

/**
 * A CA bundle for Node's `ca` option in which every CA is a trust anchor, as in Go. OpenSSL accepts an intermediate CA
 * as an anchor only if it carries trust settings; `allowPartialTrustChain` has no effect on a `tls.Server`.
 * @throws as {@link certificateChain}
 */
export const trustAnchors = (text: string): string => anchorsOf(parseBundle(text))

/** Like {@link trustAnchors}, for the system's files. As in Go, it skips repeated and damaged certificates. */
export const systemAnchors = (text: string): string => anchorsOf(intactEntries(text))

/** The intact certificates of a PEM bundle. */
export const certificatesIn = (text: string): readonly X509Certificate[] =>
  intactEntries(text).map(({ certificate }) => certificate)

function anchorsOf(entries: readonly BundleEntry[]): string {
  // OpenSSL does not check the dates of such an anchor, so an expired one gets no trust settings.
  const current = entries.filter(({ certificate }) => Date.parse(certificate.validTo) > Date.now())
  const endsChain = ({ certificate, pem }: BundleEntry): boolean =>
    certificate.ca
    && certificate.subject !== certificate.issuer
    && !pem.startsWith('-----BEGIN TRUSTED')
    && !current.some(issuer => certificate.checkIssued(issuer.certificate))
  return entries
    .map(entry => (current.includes(entry) && endsChain(entry) ? withTrustSettings(entry) : entry.pem))
    .join('')
}

function parseBundle(text: string): readonly BundleEntry[] {
  const entries = [...text.matchAll(certificateBlock)].map(({ 0: block, index }, i) => {
    try {
      return parseBlock(block)
    } catch (cause) {
      const line = text.slice(0, index).split('\n').length
      throw new MusterError('BAD_PEM', `certificate ${i + 1}, at line ${line}, is incomplete or damaged`, { cause })
    }
  })
  if (entries.length === 0) throw new MusterError('BAD_PEM', 'it must hold certificates in PEM')
  return entries
}

const intactEntries = (text: string): readonly BundleEntry[] =>
  [...new Set(text.match(certificateBlock))].flatMap(block => {
    try {
      return parseBlock(block)
    } catch {
      return []
    }
  })

function parseBlock(block: string): BundleEntry {
  const [, label = '', body = ''] = /^-----BEGIN ([^-]+)-----([^-]+)-----END \1-----$/.exec(block) ?? []
  const pem = toPem(label, body.replace(/\s/g, ''))
  return { certificate: new X509Certificate(pem), pem }
}

const toPem = (label: string, base64: string): string =>
  `-----BEGIN ${label}-----\n${base64.replace(/.{1,64}/g, '$&\n')}-----END ${label}-----\n`

/** The OIDs of serverAuth and clientAuth, and their DER encoding. */
const purposes = [
  ['1.3.6.1.5.5.7.3.1', '06082b06010505070301'],
  ['1.3.6.1.5.5.7.3.2', '06082b06010505070302'],
] as const

const anyPurpose = '2.5.29.37.0'

/** What `openssl x509 -addtrust` writes, for the purposes that the CA's extended key usage allows. */
function withTrustSettings({ certificate, pem }: BundleEntry): string {
  const usage = (certificate.keyUsage as readonly string[] | undefined) ?? [anyPurpose]
  const allowed = purposes.filter(([oid]) => usage.includes(oid) || usage.includes(anyPurpose))
  if (allowed.length === 0) return pem
  const oids = Buffer.from(allowed.map(([, der]) => der).join(''), 'hex')
  const sequences = Buffer.of(0x30, oids.length + 2, 0x30, oids.length)
  return toPem('TRUSTED CERTIFICATE', Buffer.concat([certificate.raw, sequences, oids]).toString('base64'))
}

import { createPrivateKey, X509Certificate } from 'node:crypto'
import { MusterError } from '../errors.js'
import { keyIdOf, type Issuer } from './certificate.js'
import { oid, valuesIn } from './der.js'

/** Index of the subject in a TBSCertificate with a version field, which all v3 certificates have. */
const subjectIndex = 5

/**
 * Reads a signing CA from its PEM certificate and key.
 * @throws MusterError TLS_AUTHORITY if they are unreadable, not a CA's, or do not match
 */
export function readIssuer(certificate: string, privateKey: string): Issuer {
  const cert = readAs('certificate', () => new X509Certificate(certificate))
  const key = readAs('key', () => createPrivateKey(privateKey))
  if (!cert.ca) throw new MusterError('TLS_AUTHORITY', 'the certificate is not a CA certificate')
  if (!cert.checkPrivateKey(key)) throw new MusterError('TLS_AUTHORITY', 'the key does not match the certificate')
  const body = valuesIn(valuesIn(valuesIn(cert.raw)[0]?.content ?? cert.raw)[0]?.content ?? cert.raw)
  const name = body[subjectIndex]?.raw
  if (name === undefined) throw new MusterError('TLS_AUTHORITY', 'the certificate has no subject')
  return { name, key, keyId: subjectKeyId(body.at(-1)?.content) ?? keyIdOf(key) }
}

function readAs<Read>(what: string, read: () => Read): Read {
  try {
    return read()
  } catch (cause) {
    throw new MusterError('TLS_AUTHORITY', `no valid PEM ${what} found`, { cause })
  }
}

/** Extracts the subject key identifier from a certificate's extensions. */
function subjectKeyId(extensions: Buffer | undefined): Buffer | undefined {
  if (extensions === undefined) return undefined
  const extensionId = oid('2.5.29.14')
  const found = valuesIn(valuesIn(extensions)[0]?.content ?? extensions)
    .map(({ content }) => valuesIn(content))
    .find(([id]) => id?.raw.equals(extensionId))
    ?.at(-1)
  return found === undefined ? undefined : valuesIn(found.content)[0]?.content
}

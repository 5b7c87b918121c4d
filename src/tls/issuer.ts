import { createPrivateKey, X509Certificate } from 'node:crypto'
import { MusterError } from '../common/errors.js'
import { keyIdOf, type Issuer } from './certificate.js'
import { oid, valuesIn } from './der.js'

/** Where the name of its subject stands in a certificate that names its version, as all of version 3 do. */
const subjectPlace = 5

/**
 * An authority that can sign, from its certificate and its key in PEM.
 * @throws MusterError TLS_AUTHORITY where they cannot be read, are no authority's, or do not belong together
 */
export function readIssuer(certificate: string, privateKey: string): Issuer {
  const cert = readAs('certificate', () => new X509Certificate(certificate))
  const key = readAs('key', () => createPrivateKey(privateKey))
  if (!cert.ca) throw new MusterError('TLS_AUTHORITY', 'the certificate is not a CA certificate')
  if (!cert.checkPrivateKey(key)) throw new MusterError('TLS_AUTHORITY', 'the key does not match the certificate')
  const body = valuesIn(valuesIn(valuesIn(cert.raw)[0]?.content ?? cert.raw)[0]?.content ?? cert.raw)
  const name = body[subjectPlace]?.whole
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

/** The id that an authority gives its own key, from the extensions of its certificate. */
function subjectKeyId(extensions: Buffer | undefined): Buffer | undefined {
  if (extensions === undefined) return undefined
  const wanted = oid('2.5.29.14')
  const found = valuesIn(valuesIn(extensions)[0]?.content ?? extensions)
    .map(({ content }) => valuesIn(content))
    .find(([id]) => id?.whole.equals(wanted))
    ?.at(-1)
  return found === undefined ? undefined : valuesIn(found.content)[0]?.content
}

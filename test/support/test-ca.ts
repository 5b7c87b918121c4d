import { randomBytes, type KeyObject } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { createCertificate, newKey, readIssuer } from '../../src/lib/tls/index.js'

/** A certificate authority for tests. */
export interface TestCa {
  /** The CA certificate, as PEM. */
  readonly ca: string
  /**
   * Issues a certificate and key for `name`, localhost, 127.0.0.1 and `addresses`. It is valid for `days`, starting
   * yesterday.
   */
  sign(name: string, days?: number, addresses?: readonly string[]): { readonly cert: string; readonly key: string }
}

const day = 86_400_000
const pem = (key: KeyObject): string => key.export({ type: 'pkcs8', format: 'pem' }).toString()

/** Creates a new CA. */
export function testCa(name = 'Test CA'): TestCa {
  const notBefore = Date.now() - day
  const key = newKey('P-256')
  const serial = randomBytes(8)
  const ca = createCertificate({
    kind: 'ca',
    commonName: name,
    key,
    serial,
    notBefore,
    notAfter: notBefore + 10 * day,
  })
  const issuer = readIssuer(ca, pem(key))
  return {
    ca,
    sign: (commonName, days = 9, addresses = []) => {
      const leafKey = newKey('P-256')
      const cert = createCertificate({
        kind: 'end',
        commonName,
        key: leafKey,
        serial: randomBytes(8),
        notBefore,
        notAfter: notBefore + days * day,
        names: { dns: [commonName, 'localhost'], ip: ['127.0.0.1', ...addresses] },
        purposes: ['server', 'client'],
        issuer,
      })
      return { cert, key: pem(leafKey) }
    },
  }
}

/** Writes PEM strings to `NAME.pem` files in a folder, and returns their paths. */
export function writePem<Name extends string>(
  folder: string,
  texts: Readonly<Record<Name, string>>,
): Readonly<Record<Name, string>> {
  const paths = Object.entries<string>(texts).map(([name, text]) => {
    const file = path.join(folder, `${name}.pem`)
    fs.writeFileSync(file, text)
    return [name, file]
  })
  return Object.fromEntries(paths) as Record<Name, string>
}

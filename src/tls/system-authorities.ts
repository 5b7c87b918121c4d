import { rootCertificates } from 'node:tls'
import { trustAnchors } from '../common/pem-certificates.js'
import { readableText } from '../common/readable-text.js'

/** Where systems keep the authorities that they trust, as one PEM file. */
const systemFiles = [
  '/etc/ssl/certs/ca-certificates.crt', // Debian, Ubuntu, Arch, Gentoo
  '/etc/pki/tls/certs/ca-bundle.crt', // Fedora, RHEL
  '/etc/ssl/ca-bundle.pem', // openSUSE
  '/etc/ssl/cert.pem', // Alpine, macOS, BSDs
]

let known: readonly string[] | undefined

/**
 * The authorities that this machine trusts, PEM. Node.js has a list of its own, which lacks what an operator has added
 * to the system's; it counts where the system has none. SSL_CERT_FILE names another file, as for OpenSSL and Go;
 * NODE_EXTRA_CA_CERTS one more, as for Node.js. Read once.
 */
export function systemAuthorities(): readonly string[] {
  if (known !== undefined) return known
  const { SSL_CERT_FILE: named, NODE_EXTRA_CA_CERTS: further } = process.env
  const files = named === undefined || named === '' ? systemFiles : [named]
  const system = files.reduce<string | undefined>((found, file) => found ?? contentOf(file), undefined)
  const more = further === undefined ? undefined : contentOf(further)
  return (known = [...(system === undefined ? rootCertificates : [system]), ...(more === undefined ? [] : [more])])
}

function contentOf(file: string): string | undefined {
  const text = readableText(file)
  try {
    return text === undefined ? undefined : trustAnchors(text)
  } catch {
    // A damaged system bundle must not stop the agent: OpenSSL uses the certificates before the damage.
    return text
  }
}

import { statSync } from 'node:fs'
import path from 'node:path'
import tls from 'node:tls'
import { unlessThrows } from '../../errors.js'
import { systemAnchors } from '../../text/pem-certificates.js'
import { isNonEmpty } from '../../data/non-empty.js'
import { tryListFolder } from '../../fs/folder.js'
import { tryReadFile } from '../../fs/try-read-file.js'
import { platform } from '../../platform/index.js'

/** Available from Node.js 22.15. */
const { getCACertificates } = tls as { getCACertificates?: (type: 'system') => readonly string[] }

let known: readonly string[] | undefined
let context: tls.SecureContext | undefined

/**
 * Returns the system's trusted CAs in PEM: the same array until {@link reloadSystemCas}. As in Go, they come from a
 * bundle, which SSL_CERT_FILE overrides, and from directories, which SSL_CERT_DIR overrides. NODE_EXTRA_CA_CERTS adds
 * to them, as in Node.js.
 */
export function systemCas(): readonly string[] {
  if (known !== undefined) return known
  const extra = tryReadFile(process.env.NODE_EXTRA_CA_CERTS ?? '') ?? ''
  known = [systemAnchors([...readBundle(), ...readDirectories(), extra].join('\n'))]
  return known
}

/** A context that trusts {@link systemCas}. It is shared, because parsing them takes tens of milliseconds. */
export const systemTrust = (): tls.SecureContext => (context ??= tls.createSecureContext({ ca: [...systemCas()] }))

/** Makes the next TLS connection that needs the system's CAs read them again. */
export function reloadSystemCas(): void {
  known = undefined
  context = undefined
}

/** Node's built-in list lacks the CAs that the operator added, so it is only the fallback. */
function readBundle(): readonly string[] {
  const { SSL_CERT_FILE: named } = process.env
  const files = isNonEmpty(named) ? [named] : platform.locations.caBundles
  // The stores of Windows and macOS list the operator's CAs, but not every public one.
  const stored = files.length === 0 ? (getCACertificates?.('system') ?? []) : []
  const bundle = files.reduce<string | undefined>((found, file) => found ?? tryReadFile(file), undefined)
  return bundle === undefined ? [...tls.rootCertificates, ...stored] : [bundle]
}

function readDirectories(): readonly string[] {
  const { SSL_CERT_DIR: named } = process.env
  const directories = isNonEmpty(named) ? named.split(path.delimiter) : platform.locations.caDirectories
  return directories
    .flatMap(directory => tryListFolder(directory).map(name => path.join(directory, name)))
    .filter(isRegularFile)
    .flatMap(file => tryReadFile(file) ?? [])
}

/** Reading a pipe or a device could block forever. */
const isRegularFile = (file: string): boolean => unlessThrows(() => statSync(file).isFile()) ?? false

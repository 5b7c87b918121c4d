import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createSecureContext } from 'node:tls'
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
import { MusterError, errorCode, errorMessage } from '../errors.js'
import { certificateChain, trustAnchors } from '../text/pem-certificates.js'
import type { TlsFiles } from '../net/certificates/tls-settings.js'
import { protocolOptions, type ProtocolSettings } from './protocol-options.js'

/** The trusted CAs and the own certificate and key, in PEM; undefined if not configured. */
export interface KeyMaterial {
  readonly ca: readonly string[] | undefined
  readonly pair: { readonly cert: string; readonly key: string } | undefined
}

/** Maps the error codes for invalid files to the settings that name them. */
export const tlsFileErrorCodes = {
  TLS_CA_FILE: 'ca_file',
  TLS_CA_PATH: 'ca_path',
  TLS_CERT_FILE: 'cert_file',
  TLS_KEY_FILE: 'key_file',
} as const

type FileErrorCode = keyof typeof tlsFileErrorCodes

/** Creates a file's error from a reason, which matches Consul's exactly where Consul has one. */
type ErrorFactory = (reason: string, options?: { readonly hint?: string; readonly cause?: unknown }) => MusterError

const errorFactory =
  (code: FileErrorCode, before: string): ErrorFactory =>
  (reason, options) =>
    new MusterError(code, `${before}: ${reason}`, options)

/**
 * Reads the configured files and checks that OpenSSL accepts them. As in Consul, a certificate or key without the other
 * is ignored.
 * @throws MusterError with a code from {@link tlsFileErrorCodes}
 */
export function readTlsFiles(settings: TlsFiles & ProtocolSettings): KeyMaterial {
  const { caFile, caPath, certFile, keyFile } = settings
  return {
    ca: caFile !== '' ? [readCaFile(caFile, 'TLS_CA_FILE')] : caPath !== '' ? readFolder(caPath) : undefined,
    pair: certFile !== '' && keyFile !== '' ? readPair(certFile, keyFile, settings) : undefined,
  }
}

/**
 * Lists the files in a directory recursively. Skips names that start with `..`, where Kubernetes stores the targets of
 * the adjacent symlinks.
 * @throws the system error
 */
export const filesBelow = (folder: string): readonly string[] =>
  readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => !name.startsWith('..'))
    .flatMap(entry => {
      const path = join(folder, entry.name)
      return entry.isDirectory() ? filesBelow(path) : [path]
    })
    .sort()

function readFolder(folder: string): readonly string[] {
  const fileError = errorFactory('TLS_CA_PATH', 'Error loading from CAPath')
  let files: readonly string[]
  try {
    files = filesBelow(folder)
  } catch (error) {
    throw fileError(openErrorText(folder, error), { cause: error })
  }
  if (files.length === 0) throw fileError('no CAs found', { hint: `put CA certificates in ${folder}` })
  return files.map(file => readCaFile(file, 'TLS_CA_PATH'))
}

function readCaFile(file: string, code: FileErrorCode): string {
  const fileError = errorFactory(code, `Error loading from ${file}`)
  const text = read(file, fileError)
  try {
    return trustAnchors(text)
  } catch (cause) {
    throw fileError('failed to parse PEM', { cause, hint: errorMessage(cause) })
  }
}

function readPair(certFile: string, keyFile: string, protocol: ProtocolSettings): { cert: string; key: string } {
  const failed = 'Failed to load cert/key pair'
  const ofCert = errorFactory('TLS_CERT_FILE', failed)
  const ofKey = errorFactory('TLS_KEY_FILE', failed)
  const cert = readChain(certFile, ofCert)
  const key = read(keyFile, ofKey)
  if (!new X509Certificate(cert).checkPrivateKey(privateKey(key, keyFile, ofKey))) {
    throw ofKey('tls: private key does not match public key', {
      hint: `the file ${keyFile} is not the key of the first certificate in ${certFile}`,
    })
  }
  try {
    createSecureContext({ cert, key, ...protocolOptions(protocol) })
  } catch (cause) {
    throw ofCert(`OpenSSL rejects the certificate in ${certFile}: ${errorMessage(cause)}`, {
      cause,
      hint: 'every certificate in the file needs a P-256 key or an RSA key of at least 2048 bits, and a SHA-256 signature or better',
    })
  }
  return { cert, key }
}

function privateKey(text: string, file: string, fileError: ErrorFactory): KeyObject {
  try {
    return createPrivateKey(text)
  } catch (error) {
    throw fileError(`${file} holds no key in PEM that can be read without a password`, { cause: error })
  }
}

function readChain(file: string, fileError: ErrorFactory): string {
  const text = read(file, fileError)
  try {
    return certificateChain(text)
  } catch (cause) {
    if (!text.includes('CERTIFICATE-----')) throw fileError(`${file} holds no certificate in PEM`, { cause })
    throw fileError(`${file}: ${errorMessage(cause)}`, { cause })
  }
}

function read(file: string, fileError: ErrorFactory): string {
  try {
    // PEM is ASCII. The comments between its blocks may be in any encoding.
    return legacyHookDecode(readFileSync(file))
  } catch (error) {
    throw fileError(openErrorText(file, error), { cause: error })
  }
}

const reasons: Readonly<Record<string, string>> = {
  ENOENT: 'no such file or directory',
  EACCES: 'permission denied',
  EISDIR: 'is a directory',
  ENOTDIR: 'not a directory',
}

/** Formats an open error as Go programs do, which operators are used to. */
const openErrorText = (file: string, error: unknown): string =>
  `open ${file}: ${reasons[errorCode(error) ?? ''] ?? errorMessage(error)}`

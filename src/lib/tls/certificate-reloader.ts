import { constants, X509Certificate } from 'node:crypto'
import { createSecureContext, type SecureContext, type SecureContextOptions, type TlsOptions } from 'node:tls'
import { isDeepStrictEqual } from 'node:util'
import { MusterError } from '../errors.js'
import type { ListenerTls, TlsFiles, TlsSettings } from '../net/certificates/tls-settings.js'
import { readSignature } from '../fs/file-signature.js'
import { ciphersForChecks, protocolOptions } from './protocol-options.js'
import { filesBelow, readTlsFiles } from './read-files.js'
import { systemCas } from '../net/certificates/system-cas.js'

/**
 * Node.js TLS options for a handshake. They include whether client certificates are required, because those must be
 * verified only against the CAs configured for that purpose.
 */
export type HandshakeOptions = Readonly<
  { ca?: string[] } & Pick<SecureContextOptions, 'cert' | 'key' | 'minVersion' | 'ciphers' | 'honorCipherOrder'>
    & Pick<TlsOptions, 'requestCert' | 'rejectUnauthorized' | 'SNICallback'>
>

export type CertificateSettings = TlsSettings & Partial<ListenerTls>

/**
 * The current certificates of one listener or kind of outgoing call. Read {@link options} for every handshake: it
 * checks the files, so the next handshake uses a renewed certificate. If the files are invalid, the last good ones stay
 * in use.
 */
export class CertificateReloader {
  #settings: CertificateSettings
  /** The files' fingerprint at the last read. */
  #fingerprint: string
  /** When the files were last read, on the wall clock. */
  #readAt: number
  readonly #now: () => number
  #options: HandshakeOptions
  #cached: { readonly context: SecureContext; readonly trustedCas: readonly string[] } | undefined
  #error: MusterError | undefined

  /** @throws MusterError with a code from {@link tlsFileErrorCodes} if the files are invalid initially */
  constructor(settings: CertificateSettings, now = (): number => Date.now()) {
    this.#now = now
    this.#readAt = now()
    this.#settings = settings
    this.#fingerprint = filesFingerprint(settings)
    this.#options = optionsOf(settings)
  }

  /** The latest good options; the same object until they change. */
  get options(): HandshakeOptions {
    this.reloadIfChanged()
    return this.#options
  }

  /** The validity period of the own certificate in wall-clock milliseconds; undefined if there is none. */
  get validity(): { readonly from: number; readonly until: number } | undefined {
    const { cert } = this.#options
    if (typeof cert !== 'string') return undefined
    const { validFrom, validTo } = new X509Certificate(cert)
    return { from: Date.parse(validFrom), until: Date.parse(validTo) }
  }

  /** The CAs that checks trust, in PEM: the system's if none are configured. The same array until they change. */
  get trustedCas(): readonly string[] {
    return this.#options.ca ?? systemCas()
  }

  /**
   * The context for checks. As in Go, it never renegotiates, and so can accept a server without secure renegotiation
   * (RFC 5746).
   */
  get context(): SecureContext {
    this.reloadIfChanged()
    const { trustedCas } = this
    if (this.#cached?.trustedCas !== trustedCas) {
      const context = createSecureContext({
        ...this.#options,
        ciphers: ciphersForChecks(this.#options.ciphers),
        secureOptions: constants.SSL_OP_NO_RENEGOTIATION | constants.SSL_OP_LEGACY_SERVER_CONNECT,
        ca: [...trustedCas],
      })
      this.#cached = { context, trustedCas }
    }
    return this.#cached.context
  }

  /** Rereads the files if they changed. Returns their current error, if any. */
  reloadIfChanged(): MusterError | undefined {
    // An intermediate CA that seemed to have expired at the last read is not trusted, so a corrected clock counts too.
    const isCurrent = filesFingerprint(this.#settings) === this.#fingerprint && this.#now() >= this.#readAt
    return isCurrent ? this.#error : this.#read(this.#settings)
  }

  /** Applies new settings and reads their files. On failure, keeps the previous certificates and returns the error. */
  update(settings: CertificateSettings): MusterError | undefined {
    return isDeepStrictEqual(settings, this.#settings) ? this.reloadIfChanged() : this.#read(settings)
  }

  #read(settings: CertificateSettings): MusterError | undefined {
    // Fingerprint first, so that a write during the read is detected next time.
    const seen = filesFingerprint(settings)
    try {
      this.#options = optionsOf(settings)
      this.#cached = undefined
      this.#error = undefined
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      this.#error = error
    }
    this.#settings = settings
    this.#fingerprint = seen
    this.#readAt = this.#now()
    return this.#error
  }
}

function optionsOf(settings: CertificateSettings): HandshakeOptions {
  const { ca, pair } = readTlsFiles(settings)
  return {
    ...(ca !== undefined && { ca: [...ca] }),
    ...pair,
    ...protocolOptions(settings),
    honorCipherOrder: true,
    requestCert: settings.verifyIncoming === true,
    rejectUnauthorized: settings.verifyIncoming === true,
  }
}

/** Returns a string that changes whenever one of the files does. */
function filesFingerprint({ caFile, caPath, certFile, keyFile }: TlsFiles): string {
  const caFiles = caFile !== '' ? [caFile] : caPath !== '' ? listed(caPath) : []
  return [...caFiles, certFile, keyFile].map(file => readSignature(file)).join()
}

const listed = (folder: string): readonly string[] => {
  try {
    return filesBelow(folder)
  } catch {
    // Reading the files reports the error.
    return []
  }
}

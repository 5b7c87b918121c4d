import type { CheckTls } from '../../checks/index.js'
import type { Clock, Timer } from '../../lib/async/clock.js'
import type { MusterError } from '../../lib/errors.js'
import { noTlsFiles, type TlsSettings } from '../../lib/net/certificates/tls-settings.js'
import type { Diagnostic, Origin, Settings } from '../../config/index.js'
import type { Metrics } from '../../lib/telemetry/index.js'
import { tlsFileErrorCodes, CertificateReloader, expiryWarning } from '../../lib/tls/index.js'

/** Poll interval for the certificate files, in milliseconds. */
const pollIntervalMs = 1000

/** The `tls` sections whose certificates an agent presents. */
type TlsSection = 'https' | 'internal_rpc'

interface Expiry {
  readonly listener: TlsSection
  readonly message: string
}

export interface CertificateDeps {
  readonly clock: Clock
  readonly metrics: Metrics
  /** Called when the files have been unusable for a second, and when they are usable again. */
  readonly onChange: () => void
}

/**
 * The agent's file-based certificates. Handshakes check the files themselves; this class also polls them, so that
 * unusable files are reported before the last good certificate expires.
 */
export class AgentCertificates {
  readonly https: CertificateReloader
  readonly internalRpc: CertificateReloader
  /** No client certificate, and the system CAs. */
  readonly #systemDefaults = new CertificateReloader(noTlsFiles)
  #settings: Settings['tls']
  readonly #deps: CertificateDeps
  /** The problems found by the last poll, and those that {@link update} last reported. */
  #seen = ''
  #reported = ''
  #timer: Timer | undefined

  /** @throws MusterError if a file is unusable; the message names the file */
  constructor({ tls }: Pick<Settings, 'tls'>, deps: CertificateDeps) {
    this.#settings = tls
    this.https = new CertificateReloader(tls.https)
    this.internalRpc = new CertificateReloader(tls.internalRpc)
    this.#deps = deps
    this.#schedulePoll()
  }

  /** TLS options for checks: the agent's own certificates, or the system defaults. */
  get checks(): CheckTls {
    const current = (): CertificateReloader =>
      this.#settings.enableAgentTlsForChecks ? this.internalRpc : this.#systemDefaults
    return {
      context: () => current().context,
      trustedCas: () => current().trustedCas,
      serverName: () => (this.#settings.enableAgentTlsForChecks ? this.#settings.serverName : ''),
    }
  }

  /** Rereads the files that the given settings name and returns their diagnostics. */
  update({ tls }: Pick<Settings, 'tls'>, origin: (key: string) => Origin | undefined): readonly Diagnostic[] {
    this.#settings = tls
    const https = this.https.update(tls.https)
    const internalRpc = this.internalRpc.update(tls.internalRpc)
    const expiries = this.#expiries()
    this.#seen = this.#reported = joinMessages([https, internalRpc, ...expiries])
    this.#schedulePoll()
    const found = [diagnostic(https, 'https', origin), diagnostic(internalRpc, 'internal_rpc', origin)]
    const errors = found.flatMap((one, i) => (one === undefined || one.message === found[i - 1]?.message ? [] : one))
    const hint = 'replace the file with a renewed certificate; new connections use it immediately'
    const warnings = expiries.map(({ listener, message }): Diagnostic => {
      const position = positionOf('cert_file', listener, origin)
      return { severity: 'warning', code: 'certificate-expiry', message, hint, ...position }
    })
    return [...errors, ...warnings]
  }

  close(): void {
    this.#timer?.cancel()
  }

  /** Returns one message for each certificate that expires soon or has expired. */
  #expiries(): readonly Expiry[] {
    const now = this.#deps.clock.now()
    const found = this.#presented.flatMap(([listener, { certFile }, { validity }]): readonly Expiry[] => {
      if (validity === undefined) return []
      const { from, until } = validity
      const left = until - now
      // Certificates are normally renewed long before they expire.
      if (left >= (until - from) * expiryWarning.lifetimeShare) return []
      const expiresAt = new Date(until).toISOString()
      const message = left > 0 ? `expires at ${expiresAt}` : `expired at ${expiresAt}: peers reject it`
      return [{ listener, message: `the certificate in ${certFile} ${message}` }]
    })
    return found.filter(({ message }, i) => found.findIndex(one => one.message === message) === i)
  }

  get #presented(): readonly (readonly [TlsSection, TlsSettings, CertificateReloader])[] {
    const { https, internalRpc } = this.#settings
    return [
      ['https', https, this.https],
      ['internal_rpc', internalRpc, this.internalRpc],
    ]
  }

  /** Seconds until the first certificate expires; NaN if there is none. */
  get #secondsLeft(): number {
    const expiryTimes = this.#presented.flatMap(([, , { validity }]) => validity?.until ?? [])
    return expiryTimes.length === 0
      ? Number.NaN
      : Math.round((Math.min(...expiryTimes) - this.#deps.clock.now()) / 1000)
  }

  /** Schedules the next poll if any files are configured. */
  #schedulePoll(): void {
    this.#timer?.cancel()
    const { https, internalRpc } = this.#settings
    if (![https, internalRpc].some(({ certFile, caFile, caPath }) => `${certFile}${caFile}${caPath}` !== '')) return
    const { clock, metrics, onChange } = this.#deps
    if (`${https.certFile}${internalRpc.certFile}` !== '')
      metrics.gauge(
        'agent.tls.cert.expiry',
        "Seconds until the first of the agent's file-based certificates expires",
        () => this.#secondsLeft,
      )
    this.#timer = clock.after(pollIntervalMs, () => {
      const before = this.#seen
      this.#seen = joinMessages([this.https.reloadIfChanged(), this.internalRpc.reloadIfChanged(), ...this.#expiries()])
      // A certificate and its key briefly mismatch while they are replaced one after the other.
      if (this.#seen !== this.#reported && (this.#seen === before || this.#seen === '')) onChange()
      this.#schedulePoll()
    })
  }
}

const joinMessages = (problems: readonly ({ readonly message: string } | undefined)[]): string =>
  problems.map(one => one?.message ?? '').join('')

/** Converts a file error to a diagnostic at the config position that names the file. */
function diagnostic(
  error: MusterError | undefined,
  listener: TlsSection,
  origin: (key: string) => Origin | undefined,
): Diagnostic | undefined {
  if (error === undefined) return undefined
  return {
    severity: 'error',
    code: 'bad-certificate',
    message: error.message,
    hint: `${error.hint === undefined ? '' : `${error.hint}; `}until this is fixed, the agent keeps using the previous certificates`,
    ...positionOf(tlsFileErrorCodes[error.code as keyof typeof tlsFileErrorCodes], listener, origin),
  }
}

/** Returns the config key that names a listener's file, and its position. */
function positionOf(
  name: string,
  listener: TlsSection,
  origin: (key: string) => Origin | undefined,
): Pick<Diagnostic, 'key' | 'at'> {
  const keys = [`tls.${listener}.${name}`, `tls.defaults.${name}`, name]
  const key = keys.find(one => origin(one) !== undefined) ?? name
  const at = origin(key)
  return { key, ...(at !== undefined && { at }) }
}

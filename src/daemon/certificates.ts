import type { CheckTls } from '../checks/index.js'
import type { Clock, Timer } from '../common/clock.js'
import type { MusterError } from '../common/errors.js'
import { tlsVersions, type TlsSettings } from '../common/tls-settings.js'
import type { Diagnostic, Origin, Settings } from '../config/index.js'
import type { Metrics } from '../telemetry/index.js'
import { fileFaults, KeptCertificates } from '../tls/index.js'

/** Milliseconds between two looks at the files while nobody asks for them. */
const lookEvery = 1000

/** Certificates are renewed long before their end: with less than this share of its life left, one was forgotten. */
const lateShare = 0.1

/** The parts of `tls` whose certificates an agent shows. */
type Listener = 'https' | 'internal_rpc'

/** A certificate that ends soon, or has ended. */
interface Expiry {
  readonly listener: Listener
  readonly message: string
}

const noFiles: TlsSettings = {
  caFile: '',
  caPath: '',
  certFile: '',
  keyFile: '',
  tlsMinVersion: tlsVersions.tls12,
  tlsCipherSuites: [],
}

/** What {@link AgentCertificates} works with. */
export interface CertificateParts {
  readonly clock: Clock
  readonly metrics: Metrics
  /** Called when files have been useless for a second, and when they can be used again. */
  readonly changed: () => void
}

/**
 * All certificates of an agent that come from files. Handshakes look at the files themselves; this looks at them in
 * between, so that files which cannot be used are known before the last good certificate has expired.
 */
export class AgentCertificates {
  readonly https: KeptCertificates
  readonly internalRpc: KeptCertificates
  /** No certificate, and the machine's authorities. */
  readonly #anyone = new KeptCertificates(noFiles)
  #settings: Settings['tls']
  readonly #parts: CertificateParts
  /** What was wrong at the last look, and what {@link update} last told. */
  #seen = ''
  #told = ''
  #due: Timer | undefined

  /** @throws MusterError naming the file, where one cannot be used */
  constructor({ tls }: Pick<Settings, 'tls'>, parts: CertificateParts) {
    this.#settings = tls
    this.https = new KeptCertificates(tls.https)
    this.internalRpc = new KeptCertificates(tls.internalRpc)
    this.#parts = parts
    this.#lookLater()
  }

  /** How checks do TLS: as the agent, or as anyone on this machine. */
  get checks(): CheckTls {
    return {
      context: () => (this.#settings.enableAgentTlsForChecks ? this.internalRpc : this.#anyone).context,
      serverName: () => (this.#settings.enableAgentTlsForChecks ? this.#settings.serverName : ''),
    }
  }

  /** Reads all files anew, those that the settings name now, and says what is wrong with them. */
  update({ tls }: Pick<Settings, 'tls'>, origin: (key: string) => Origin | undefined): readonly Diagnostic[] {
    this.#settings = tls
    const https = this.https.update(tls.https)
    const internalRpc = this.internalRpc.update(tls.internalRpc)
    const expiries = this.#expiries()
    this.#seen = this.#told = textOf([https, internalRpc, ...expiries])
    this.#lookLater()
    const found = [diagnostic(https, 'https', origin), diagnostic(internalRpc, 'internal_rpc', origin)]
    const faults = found.flatMap((one, i) => (one === undefined || one.message === found[i - 1]?.message ? [] : one))
    const hint = 'replace the file with a renewed certificate; new connections use it immediately'
    const late = expiries.map(({ listener, message }): Diagnostic => {
      const place = placeOf('cert_file', listener, origin)
      return { severity: 'warning', code: 'certificate-expiry', message, hint, ...place }
    })
    return [...faults, ...late]
  }

  close(): void {
    this.#due?.cancel()
  }

  /** What is to be said of certificates that end soon, each once. */
  #expiries(): readonly Expiry[] {
    const now = this.#parts.clock.now()
    const found = this.#shown.flatMap(([listener, { certFile }, { validity }]): readonly Expiry[] => {
      if (validity === undefined) return []
      const { from, until } = validity
      const left = until - now
      if (left >= (until - from) * lateShare) return []
      const end = new Date(until).toISOString()
      const message = left > 0 ? `expires at ${end}` : `expired at ${end}: peers reject it`
      return [{ listener, message: `the certificate in ${certFile} ${message}` }]
    })
    return found.filter(({ message }, i) => found.findIndex(one => one.message === message) === i)
  }

  get #shown(): readonly (readonly [Listener, TlsSettings, KeptCertificates])[] {
    const { https, internalRpc } = this.#settings
    return [
      ['https', https, this.https],
      ['internal_rpc', internalRpc, this.internalRpc],
    ]
  }

  /** Seconds until the first certificate ends; NaN where there is none. */
  get #secondsLeft(): number {
    const ends = this.#shown.flatMap(([, , { validity }]) => validity?.until ?? [])
    return ends.length === 0 ? Number.NaN : Math.round((Math.min(...ends) - this.#parts.clock.now()) / 1000)
  }

  /** Looks again after a while, if there is anything to look at. */
  #lookLater(): void {
    this.#due?.cancel()
    const { https, internalRpc } = this.#settings
    if (![https, internalRpc].some(({ certFile, caFile, caPath }) => `${certFile}${caFile}${caPath}` !== '')) return
    const { clock, metrics, changed } = this.#parts
    if (`${https.certFile}${internalRpc.certFile}` !== '')
      metrics.gauge(
        'agent.tls.cert.expiry',
        "Seconds until the first of the agent's file-based certificates expires",
        () => this.#secondsLeft,
      )
    this.#due = clock.after(lookEvery, () => {
      const before = this.#seen
      this.#seen = textOf([this.https.look(), this.internalRpc.look(), ...this.#expiries()])
      // While a certificate and its key are replaced one after the other, they do not match for a moment.
      if (this.#seen !== this.#told && (this.#seen === before || this.#seen === '')) changed()
      this.#lookLater()
    })
  }
}

const textOf = (said: readonly ({ readonly message: string } | undefined)[]): string =>
  said.map(one => one?.message ?? '').join('')

/** What is wrong with a file, at the place in the configuration that names it. */
function diagnostic(
  fault: MusterError | undefined,
  listener: Listener,
  origin: (key: string) => Origin | undefined,
): Diagnostic | undefined {
  if (fault === undefined) return undefined
  return {
    severity: 'error',
    code: 'bad-certificate',
    message: fault.message,
    hint: `${fault.hint === undefined ? '' : `${fault.hint}; `}until this is fixed, the agent keeps using the previous certificates`,
    ...placeOf(fileFaults[fault.code as keyof typeof fileFaults], listener, origin),
  }
}

/** The key that names a file for a listener, and where it is written. */
function placeOf(
  name: string,
  listener: Listener,
  origin: (key: string) => Origin | undefined,
): Pick<Diagnostic, 'key' | 'at'> {
  const keys = [`tls.${listener}.${name}`, `tls.defaults.${name}`, name]
  const key = keys.find(one => origin(one) !== undefined) ?? name
  const at = origin(key)
  return { key, ...(at !== undefined && { at }) }
}

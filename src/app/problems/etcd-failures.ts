import type { Clock } from '../../lib/async/clock.js'
import type { Problem } from '../../lib/problem.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'

/** Failures are reported once they have lasted this long, in milliseconds. Trying the next endpoint takes less. */
const reportAfterMs = 2000

/** Why no endpoint of an external etcd can be used. A success on any endpoint clears all failures. */
export class EtcdFailures {
  readonly #clock: Clock
  readonly #log: DeduplicatingLog
  readonly #reasons = new Map<string, string>()
  /** When the first and the last failure happened, in monotonic milliseconds. */
  #span: { readonly first: number; readonly last: number } | undefined

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock
    this.#log = new DeduplicatingLog(log, clock)
  }

  /** @param error undefined if the endpoint responded */
  observe(endpoint: string, error: string | undefined): void {
    if (error === undefined) {
      if (this.#span === undefined) return
      this.#span = undefined
      this.#reasons.clear()
      this.#log.reset()
      return
    }
    const now = this.#clock.monotonic()
    this.#span = { first: this.#span?.first ?? now, last: now }
    this.#reasons.set(endpoint, error)
    if (now - this.#span.first >= reportAfterMs)
      this.#log.log('warn', 'cannot use etcd; retrying', endpoint + error, { endpoint, error, hint: remedyFor(error) })
  }

  problems(): readonly Problem[] {
    if (this.#span === undefined || this.#span.last - this.#span.first < reportAfterMs) return []
    const since = this.#clock.now() - (this.#clock.monotonic() - this.#span.first)
    return [...this.#reasons].map(([subject, cause]) => ({
      code: 'etcd-unreachable',
      subject,
      cause,
      since,
      remedy: remedyFor(cause),
    }))
  }
}

const remedies: readonly (readonly [RegExp, string])[] = [
  [/altnames/, "use a name or address from etcd's certificate in store.etcd.endpoints"],
  [/alert/, 'set store.etcd.cert_file and key_file to a client certificate that etcd trusts, and restart the agent'],
  [/certificate/, "set store.etcd.ca_file to the CA of etcd's certificate, check its expiry, and restart the agent"],
  [
    /HTTP\/2|does not use TLS|before secure TLS|closed the connection/,
    'check http:// or https:// and the port in store.etcd.endpoints',
  ],
  [/authentication|permission|user name/, 'check store.etcd.user and password, and the role of that user in etcd'],
]

const remedyFor = (error: string): string =>
  remedies.find(([pattern]) => pattern.test(error))?.[1]
  ?? 'check that etcd runs there and is reachable, or correct store.etcd.endpoints'

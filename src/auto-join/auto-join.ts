import type { Clock } from '../lib/async/clock.js'
import { closingController } from '../lib/async/closing-controller.js'
import { pause } from '../lib/async/pause.js'
import { retryDelay } from '../lib/async/retry-delay.js'
import { shuffled } from '../lib/data/shuffled.js'
import { MusterError, errorMessage } from '../lib/errors.js'
import { DeduplicatingLog, type Logger } from '../lib/telemetry/index.js'
import { SecretValues, type SecretMask } from '../lib/text/secret-values.js'
import { withoutRequestSecrets } from '../lib/text/request-secrets.js'
import { parseLookup, splitSecrets } from './parse.js'
import type { AddressLookupContext } from './provider.js'

/** Addresses contacted for one lookup. They are chosen at random, so that a later attempt reaches the others. */
const maxAddresses = 64
const maxFailureLength = 1000
const firstDelayMs = 1000
/** After this long without a lookup, the next one belongs to a new outage and the backoff starts over. */
const quietMs = 60_000

/** Contacts addresses and returns how many responded. Rejects if none did. */
type Join = (addresses: readonly string[]) => Promise<number>

export interface AutoJoinOptions {
  /** Valid lookups, from the settings only: an entry can run a program. */
  readonly entries: readonly string[]
  /** The longest delay between lookups, in milliseconds. */
  readonly interval: number
  readonly env: AddressLookupContext['env']
  /** Masked in errors, in addition to the secrets of the entries. */
  readonly secrets: SecretMask
  readonly clock: Clock
  /** Returns a number in [0, 1). */
  readonly random: () => number
  readonly log: Logger
}

/** Runs the lookups of `retry_join` or `retry_join_wan`, and joins what they find. */
export class AutoJoin {
  readonly #options: AutoJoinOptions
  readonly #closing = closingController()
  readonly #log: DeduplicatingLog
  readonly #failures = new Map<string, string>()
  #attempts = 0
  /** When `rejoin` may run the lookups again, in monotonic milliseconds. */
  #dueAt = 0
  #hasJoined = false

  constructor(options: AutoJoinOptions) {
    this.#options = options
    this.#log = new DeduplicatingLog(options.log, options.clock)
  }

  /** The errors of the lookups that failed the last time they ran. */
  get failures(): readonly string[] {
    return [...this.#failures.values()]
  }

  /** One attempt: joins the plain addresses at once, and the result of each lookup as it arrives. */
  async join(addresses: readonly string[], join: Join): Promise<number> {
    const { entries, interval, clock, random } = this.#options
    if (clock.monotonic() - this.#dueAt > quietMs) this.#attempts = 0
    const delay = retryDelay({ min: firstDelayMs, max: interval }, ++this.#attempts)
    this.#dueAt = Infinity
    // Providers throttle a fleet that starts, or loses its servers, at the same moment.
    const jitter = pause(clock, (random() * delay) / 2, this.#closing.signal)
    const outcomes = await Promise.allSettled([
      ...(addresses.length > 0 ? [join(addresses)] : []),
      ...entries.map(entry => jitter.then(() => this.#runLookup(entry)).then(join)),
    ])
    this.#dueAt = clock.monotonic() + delay
    const joined = outcomes.reduce((sum, one) => sum + (one.status === 'fulfilled' ? one.value : 0), 0)
    if (joined === 0) {
      const errors = outcomes.flatMap(one => (one.status === 'rejected' ? [errorMessage(one.reason)] : []))
      throw new MusterError('CLUSTER_JOIN_FAILED', errors.join('; '))
    }
    this.#hasJoined = true
    return joined
  }

  /**
   * Runs the lookups again, for an agent that lacks servers although it has joined. It may be called at any rate: it
   * backs off, and does nothing while the caller still retries `join`.
   */
  rejoin(join: Join): void {
    if (!this.#hasJoined || this.#options.clock.monotonic() < this.#dueAt) return
    this.join([], join).catch((error: unknown) => {
      if (this.#closing.signal.aborted || this.#failures.size > 0) return
      const reason = errorMessage(error)
      this.#log.log('warn', 'no address from auto-join responded', '', { error: reason })
    })
  }

  /** Cancels the running lookups. */
  close(): void {
    this.#closing.abort()
  }

  async #runLookup(entry: string): Promise<readonly string[]> {
    const { env, random, log } = this.#options
    const { signal } = this.#closing
    const { name, run } = parseLookup(entry)
    const secrets = new SecretValues()
    for (const secret of splitSecrets(entry).secrets) secrets.add(secret)
    try {
      signal.throwIfAborted()
      const found = [...new Set(await run({ env, signal, secrets }))]
      if (found.length === 0) throw new Error('no addresses were found')
      this.#failures.delete(entry)
      log.debug('auto-join found addresses', { lookup: name, addresses: found })
      // Sorted, so that the log recognizes a repeated failure.
      return shuffled(found, random).slice(0, maxAddresses).sort()
    } catch (cause) {
      signal.throwIfAborted()
      const masked = this.#options.secrets.mask(secrets.mask(`${name}: ${errorMessage(cause)}`))
      const error = shortened(withoutRequestSecrets(masked).replace(/\s+/g, ' '))
      this.#failures.set(entry, error)
      this.#log.log('warn', 'auto-join lookup failed', error, { error })
      throw new MusterError('CLUSTER_JOIN_FAILED', error)
    }
  }
}

/** Retains both ends: a program prints its reason last, and an API first. */
const shortened = (text: string): string =>
  text.length <= maxFailureLength
    ? text
    : `${text.slice(0, maxFailureLength / 2)} ... ${text.slice(-maxFailureLength / 2)}`

import type { Timer } from '../../lib/async/clock.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { DeduplicatingLog } from '../../lib/telemetry/index.js'
import { joinAddresses, describeTargets } from '../join.js'
import type { WanOptions } from './types.js'

interface WanJoinerDeps extends WanOptions {
  /** Performs a handshake with one address. Rejects if no joinable server responds there. */
  readonly handshake: (address: string) => Promise<void>
}

/** Joins other datacenters through the addresses of some of their servers. */
export class WanJoiner {
  readonly #deps: WanJoinerDeps
  readonly #failures: DeduplicatingLog
  #timer: Timer | undefined
  #closed = false

  constructor(deps: WanJoinerDeps) {
    this.#deps = deps
    this.#failures = new DeduplicatingLog(deps.log, deps.clock)
  }

  /** Joins the configured addresses. Failures are logged, and `retry_join_wan` is retried. */
  start(): void {
    this.#closed = false
    const { startJoin, retryJoin, autoJoin, log } = this.#deps
    if (startJoin.length > 0) {
      void this.join(startJoin).then(
        joined => {
          log.info('joined other datacenters', { joined })
        },
        (error: unknown) => {
          log.error('start_join_wan failed', { error: errorMessage(error) })
        },
      )
    }
    if (retryJoin.length > 0 || autoJoin !== undefined) void this.#retry(1)
  }

  /** Tries `retry_join_wan` once more, since its addresses may now lead to other servers. */
  rejoin(): void {
    const { retryJoin, log } = this.#deps
    this.repeatAutoJoin()
    if (retryJoin.length === 0) return
    this.join(retryJoin).catch((error: unknown) => {
      log.debug('failed to rejoin other datacenters', { error: errorMessage(error) })
    })
  }

  /** Repeats the auto-join address lookups of `retry_join_wan`, if there are any and they are due. */
  repeatAutoJoin(): void {
    this.#deps.autoJoin?.rejoin(addresses => this.join(addresses))
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  /** See {@link Wan.join}. */
  join(addresses: readonly string[]): Promise<number> {
    const { self, resolve, handshake } = this.#deps
    // As on the LAN, the default port is this server's own.
    return joinAddresses(addresses, { port: self().ports.wan, handshake, resolve })
  }

  async #retry(attempt: number): Promise<void> {
    const { retryInterval, retryJoin, autoJoin, retryMax, clock, log } = this.#deps
    try {
      const joined = await (autoJoin?.join(retryJoin, addresses => this.join(addresses)) ?? this.join(retryJoin))
      log.info('joined other datacenters', { joined, attempt })
    } catch (error) {
      if (this.#closed) return
      if (retryMax > 0 && attempt >= retryMax) {
        this.#giveUp(error, attempt)
        return
      }
      this.#failures.log('warn', 'failed to join other datacenters', errorMessage(error), {
        attempt,
        again: retryInterval / 1000,
        error: errorMessage(error),
      })
      this.#timer = clock.after(retryInterval, () => {
        void this.#retry(attempt + 1)
      })
    }
  }

  #giveUp(cause: unknown, attempts: number): void {
    const { onJoinExhausted, retryJoin, autoJoin, log } = this.#deps
    log.error('giving up on retry_join_wan: no address responded', { attempts, error: errorMessage(cause) })
    onJoinExhausted?.(
      new MusterError('CLUSTER_JOIN_EXHAUSTED', 'agent: max join WAN retry exhausted, exiting', {
        hint: `none of ${describeTargets(retryJoin, autoJoin)} answered in ${attempts} attempts; the last failure: ${errorMessage(cause)}`,
        cause,
      }),
    )
  }
}

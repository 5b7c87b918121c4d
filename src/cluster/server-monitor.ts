import type { Clock } from '../lib/async/clock.js'
import { pause } from '../lib/async/pause.js'
import { untilClosed } from '../lib/async/until-closed.js'
import type { Logger } from '../lib/telemetry/index.js'
import type { RpcClient } from './rpc/index.js'
import { findCurrentServer, serverState } from './server-age.js'

export interface ServerMonitorDeps {
  /** The addresses of one datacenter's servers, in the order in which requests would try them without this monitor. */
  readonly ranked: () => readonly string[]
  readonly rpc: Pick<RpcClient, 'call' | 'longPollAddresses' | 'interruptLongPolls'>
  /** Returns the milliseconds between checks. */
  readonly interval: () => number
  readonly clock: Clock
  readonly log: Logger
}

/**
 * Moves requests away from a server that is unreachable or cut off from the others. Such a server cannot redirect its
 * callers, and a blocking query would wait there for minutes. A server is current if it responds and reports recent
 * contact with a majority. While none is, nothing moves.
 */
export class ServerMonitor {
  readonly #deps: ServerMonitorDeps
  #running: { close(): void } | undefined
  /** The server to use while the first one of `ranked` is not current. */
  #fallback: string | undefined
  #isDown = false

  constructor(deps: ServerMonitorDeps) {
    this.#deps = deps
  }

  /** True if no server responded at the last check, and none has responded to a request since. */
  get isDown(): boolean {
    return this.#isDown
  }

  /** The servers in order of preference: as in `ranked`, but with the fallback server, if any, first. */
  addresses(): readonly string[] {
    const [ranked, fallback] = [this.#deps.ranked(), this.#fallback]
    if (fallback === undefined || !ranked.includes(fallback)) return ranked
    return [fallback, ...ranked.filter(address => address !== fallback)]
  }

  /** Records whether a server responded to a request outside the checks. A fallback that did not is dropped. */
  observe(address: string, hasResponded: boolean): void {
    if (hasResponded) this.#isDown = false
    else if (address === this.#fallback) this.#fallback = undefined
  }

  /** Starts the periodic checks of the servers that are in use. */
  start(): void {
    const { clock, interval } = this.#deps
    this.#running ??= untilClosed(async closed => {
      while (!closed.aborted) {
        const next = clock.monotonic() + interval()
        await this.#check()
        await pause(clock, Math.max(100, next - clock.monotonic()), closed)
      }
    })
  }

  close(): void {
    this.#running?.close()
  }

  async #check(): Promise<void> {
    const { ranked, rpc, log } = this.#deps
    const [all, waiting] = [ranked(), rpc.longPollAddresses()]
    const inUse = all.filter((address, at) => at === 0 || address === this.#fallback || waiting.includes(address))
    const states = await Promise.all(inUse.map(address => serverState(this.#deps, address)))
    const notCurrent = inUse.filter((_, at) => states[at] !== 'current')
    let current = inUse.find(address => !notCurrent.includes(address))
    let anyResponded = states.some(state => state !== 'unreachable')
    if (current === undefined) {
      const others = all.filter(address => !inUse.includes(address))
      const found = await findCurrentServer(this.#deps, others)
      current = found.current
      anyResponded ||= found.anyResponded
    }
    this.#isDown = !anyResponded
    const fallback = current === all[0] ? undefined : current
    if (fallback !== undefined && this.#fallback === undefined)
      log.info('switching to another server', { from: all[0], to: fallback, reason: states[0] })
    this.#fallback = fallback
    if (current !== undefined) for (const address of notCurrent) rpc.interruptLongPolls(address)
  }
}

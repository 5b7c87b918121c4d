import type { Clock, Timer } from '../lib/async/clock.js'
import { deferred, type Deferred } from '../lib/async/deferred.js'
import { LightSignal, type AbortSignalLike } from '../lib/async/light-signal.js'
import { pause } from '../lib/async/pause.js'
import { waitAtMost } from '../lib/async/wait-at-most.js'
import type { Logger } from '../lib/telemetry/index.js'
import type { RpcClient } from './rpc/index.js'
import { checkServer, findCurrentServer, isCurrent } from './server-age.js'
import { backoffMs, fixedTimings } from './timings.js'
import { errorCode } from '../lib/errors.js'

export interface ServerSelectorDeps {
  /** The addresses of one datacenter's servers, in order of preference. */
  readonly ranked: () => readonly string[]
  readonly rpc: Pick<RpcClient, 'call' | 'health' | 'timings' | 'longPollAddresses' | 'interrupt'>
  readonly clock: Clock
  /** Returns a number in [0, 1). */
  readonly random: () => number
  readonly log: Logger
}

/**
 * Decides which server of a datacenter gets this agent's requests. A server is current if it responds in time and is in
 * contact with a majority. The selector checks the selected server regularly, and if the check fails, switches once
 * another server is known to be current. While no server is current, it switches only from a frozen server to a server
 * that still serves stale reads. Only these checks connect to an unreachable server, so all of the agent's loops share
 * their backoff.
 */
export class ServerSelector {
  readonly #deps: ServerSelectorDeps
  #selected: string | undefined
  /** Consecutive checks that found no current server. */
  #failures = 0
  /** When a busy server was first found that could replace the selected one. */
  #busyAlternativeAt: number | undefined
  /** Since when the selected server has been slow or stale without a check of the others. */
  #recoveryWaitFrom: number | undefined
  /**
   * After all servers have closed their ports, the agent connects to as few servers as possible until this time. The
   * value is Infinity until the first server is back.
   */
  #restartWaitUntil = -Infinity
  /** Whether a request waits because it has failed on all servers that are not marked as unreachable. */
  #isExhausted = false
  /** When the preferred server is tried again, if it is not the selected one. */
  #returnAt: number | undefined
  /** Aborted when a check finds a current server. */
  #recovered = new LightSignal()
  /** Resolves after the running or next check. */
  #checked: Deferred<void> = deferred()
  #checkedAt = -Infinity
  #nextCheckAt = Infinity
  #timer: Timer | undefined
  #isChecking = false
  #phase: 'on demand' | 'started' | 'closed' = 'on demand'

  constructor(deps: ServerSelectorDeps) {
    this.#deps = deps
  }

  /** Whether the last check found a current server. */
  get hasCurrent(): boolean {
    return this.#failures === 0
  }

  /** Whether no server responds. Requests that the agent can serve from its caches then do not wait for one. */
  get isDown(): boolean {
    const { ranked, rpc } = this.#deps
    return this.#failures > 0 && !ranked().some(address => rpc.health(address).isInContact)
  }

  /**
   * The servers that a request may try: the selected one, the responsive ones, then the other reachable ones.
   * @param canWait in a large cluster, such a request waits for the selector rather than connect to another server
   */
  addresses(canWait = false): readonly string[] {
    const { rpc } = this.#deps
    const isOnlySelected =
      this.#isRestarting || this.#recoveryWaitFrom !== undefined || (canWait && rpc.timings.isLargeCluster)
    const all = this.#all().slice(0, isOnlySelected ? 1 : undefined)
    const usable = all.filter(address => rpc.health(address).state !== 'unreachable')
    const rank = (address: string): number => {
      const { state, isRedirecting } = rpc.health(address)
      // A stopping server is about to close its connections, which would leave the outcome of a write unknown.
      return isRedirecting ? 2 : address === this.#selected ? -1 : Number(state !== 'responsive')
    }
    return usable.sort((a, b) => rank(a) - rank(b))
  }

  /** Reports that a request to a server failed, which makes the next check come sooner. */
  failed(): void {
    if (this.#failures === 0) this.#checkBy(this.#checkedAt + fixedTimings.minBackoffMs)
  }

  /**
   * For a request that has failed on the servers in `tried`: waits briefly for a check of the others. Returns undefined
   * if there are none. However many requests wait, they do not make the checks more frequent than `recheckMs`.
   */
  recheck(tried: readonly string[] = []): Promise<void> | undefined {
    const { ranked, rpc, clock } = this.#deps
    if (this.#phase === 'closed' || ranked().every(address => tried.includes(address))) return undefined
    this.#isExhausted = true
    this.failed()
    if (!this.#isChecking) this.#checkBy(this.#checkedAt + rpc.timings.recheckMs)
    return waitAtMost(clock, rpc.timings.slowMs, this.#checked.promise)
  }

  /** Checks the servers without a backoff, because one of them is new or known to be up. */
  checkNow(): void {
    this.#checkBy(0)
  }

  /**
   * Waits before a loop retries after consecutive failures. The wait ends early when a server becomes current. A loop
   * that is not urgent continues to wait for as long as no server responds. In a large cluster, such a loop also waits
   * a random time after the recovery, so that the heartbeats go first.
   */
  async backOff(failures: number, signal: AbortSignalLike, { isUrgent = false } = {}): Promise<void> {
    const { rpc, clock, random } = this.#deps
    const recovered = this.#recovered
    const ended = new LightSignal()
    const end = (): void => {
      ended.abort()
    }
    if (signal.aborted) return
    for (const source of [recovered, signal]) source.addEventListener('abort', end)
    do await pause(clock, backoffMs(rpc.timings, failures, random()), ended)
    while (!isUrgent && !ended.aborted && this.isDown)
    for (const source of [recovered, signal]) source.removeEventListener('abort', end)
    if (!isUrgent && recovered.aborted && rpc.timings.isLargeCluster)
      await pause(clock, random() * rpc.timings.recoveryWaitMs, signal)
  }

  /** Starts the regular checks. */
  start(): void {
    if (this.#phase !== 'on demand') return
    this.#phase = 'started'
    this.checkNow()
  }

  close(): void {
    this.#phase = 'closed'
    this.#timer?.cancel()
    this.#checked.resolve()
  }

  get #isRestarting(): boolean {
    return this.#deps.clock.monotonic() < this.#restartWaitUntil
  }

  /** All servers, the selected one first. */
  #all(): readonly string[] {
    const ranked = this.#deps.ranked()
    const selected = ranked.find(address => address === this.#selected) ?? ranked[0]
    this.#selected = selected
    return selected === undefined || selected === ranked[0]
      ? ranked
      : [selected, ...ranked.filter(one => one !== selected)]
  }

  #checkBy(at: number): void {
    const { clock } = this.#deps
    if (at >= this.#nextCheckAt || this.#phase === 'closed') return
    this.#nextCheckAt = at
    this.#timer?.cancel()
    if (!this.#isChecking) this.#timer = clock.after(at - clock.monotonic(), () => void this.#check())
  }

  async #check(): Promise<void> {
    const { rpc, clock, random } = this.#deps
    this.#isChecking = true
    this.#nextCheckAt = Infinity
    this.#checkedAt = clock.monotonic()
    const hasCurrent = await this.#select()
    if (hasCurrent && this.#failures > 0) {
      this.#recovered.abort()
      this.#recovered = new LightSignal()
    }
    if (hasCurrent) this.#restartWaitUntil = -Infinity
    this.#failures = hasCurrent ? 0 : this.#failures + 1
    const delay = hasCurrent ? rpc.timings.checkMs : backoffMs(rpc.timings, this.#failures, random())
    const at = Math.min(this.#nextCheckAt, this.#phase === 'started' ? this.#checkedAt + delay : Infinity)
    this.#isChecking = this.#isExhausted = false
    this.#nextCheckAt = Infinity
    this.#checkBy(at)
    this.#checked.resolve()
    this.#checked = deferred()
    if (hasCurrent) void this.#vacateOthers()
  }

  /** Resolves to whether the selected server is current, after replacing it if necessary. */
  async #select(): Promise<boolean> {
    const { rpc, clock, log } = this.#deps
    const [selected, ...others] = this.#all()
    if (selected === undefined) return false
    const result = await checkServer(this.#deps, selected)
    if (result === 'current') {
      this.#busyAlternativeAt = this.#recoveryWaitFrom = undefined
      // The unreachable servers may have restarted since they were last tried.
      const unreachable = others.filter(address => rpc.health(address).state === 'unreachable')
      await (this.#isExhausted && !this.#isRestarting
        ? findCurrentServer(this.#deps, unreachable)
        : this.#returnIfDue())
      return true
    }
    // If all servers are starting or overloaded, checking the others would triple the handshakes that delay them.
    const { isRedirecting, isCongested } = rpc.health(selected)
    if (result !== 'unreachable') this.#limitRestartWait()
    const mayRecover = result !== 'unreachable' && !isRedirecting && (this.#failures > 0 || isCongested)
    if (mayRecover && clock.monotonic() - (this.#recoveryWaitFrom ??= clock.monotonic()) < rpc.timings.recoveryWaitMs)
      return false
    this.#recoveryWaitFrom = undefined
    if (mayRecover && this.#isRestarting) return false
    const current = await (this.#isRestarting && !isRedirecting
      ? this.#checkFirstStarted(others)
      : this.#checkAll(others))
    const { state, silentMs } = rpc.health(selected)
    // A server without a quorum still serves stale reads, which a frozen one does not.
    const isFrozen = state === 'slow' && silentMs >= rpc.timings.failoverMs
    const other = current ?? others.find(address => isFrozen && rpc.health(address).state === 'no-quorum')
    // If all servers are overloaded, the first to respond is no better than the others, and a move only adds work.
    const isBusy = other !== undefined && rpc.health(other).isBusy && state !== 'unreachable'
    this.#busyAlternativeAt = isBusy ? (this.#busyAlternativeAt ?? clock.monotonic()) : undefined
    if (other === undefined || clock.monotonic() - (this.#busyAlternativeAt ?? -Infinity) < rpc.timings.deferMs)
      return false
    log.info('switching to another server', { from: selected, to: other, reason: state })
    this.#selected = other
    this.#returnAt = this.#busyAlternativeAt = undefined
    this.#vacate(selected)
    return other === current
  }

  /** Returns a server that is current, and notices if all servers have stopped. */
  async #checkAll(others: readonly string[]): Promise<string | undefined> {
    const current = await findCurrentServer(this.#deps, others)
    const isStopped = (address: string): boolean => errorCode(this.#deps.rpc.health(address).failure) === 'ECONNREFUSED'
    if (this.#all().every(isStopped)) this.#restartWaitUntil = Infinity
    return current
  }

  /**
   * Checks the servers in turn until one is reachable, and returns that server if it is current. Otherwise the search
   * ends, because the remaining servers are probably not current either.
   */
  async #checkFirstStarted(others: readonly string[]): Promise<string | undefined> {
    const rank = (address: string): number => Number(this.#deps.rpc.health(address).state === 'unreachable')
    for (const address of others.toSorted((a, b) => rank(a) - rank(b))) {
      const result = await checkServer(this.#deps, address)
      if (result === 'unreachable') continue
      this.#limitRestartWait()
      return result === 'current' ? address : undefined
    }
    return undefined
  }

  #limitRestartWait(): void {
    this.#restartWaitUntil = Math.min(this.#restartWaitUntil, this.#deps.clock.monotonic() + fixedTimings.restartWaitMs)
  }

  async #returnIfDue(): Promise<void> {
    const { ranked, rpc, clock, random } = this.#deps
    const [preferred = this.#selected] = ranked()
    const { min, max } = fixedTimings.returnMs
    if (preferred === undefined || preferred === this.#selected) this.#returnAt = undefined
    else if (clock.monotonic() >= (this.#returnAt ??= clock.monotonic() + min + random() * (max - min))) {
      this.#returnAt = undefined
      if ((await isCurrent(this.#deps, preferred)) && !rpc.health(preferred).isBusy) this.#selected = preferred
    }
  }

  /** Requests can be waiting on other servers too, after an error or a move. */
  async #vacateOthers(): Promise<void> {
    const { rpc } = this.#deps
    const waiting = rpc.longPollAddresses()
    const [, ...others] = this.#all()
    const vacateIfNeeded = async (address: string): Promise<void> => {
      const needsCheck = waiting.includes(address) && rpc.health(address).state !== 'slow'
      const isUsable = needsCheck ? await isCurrent(this.#deps, address) : rpc.health(address).state !== 'slow'
      if (!isUsable && address !== this.#selected) this.#vacate(address)
    }
    await Promise.all(others.map(vacateIfNeeded))
  }

  /**
   * Moves requests off a server that cannot redirect them itself. A write that was sent cannot be repeated elsewhere
   * and must fail, so it is interrupted only after the server has been silent for `failoverMs`.
   */
  #vacate(address: string): void {
    const { rpc } = this.#deps
    rpc.interrupt(address, rpc.health(address).silentMs >= rpc.timings.failoverMs)
  }
}

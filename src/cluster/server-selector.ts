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

/** After all servers have closed their ports, the agent connects to as few servers as possible for a while. */
type Restart =
  | { readonly kind: 'none' }
  | { readonly kind: 'all-stopped' }
  | { readonly kind: 'first-back'; readonly until: number }

/**
 * Decides which server of a datacenter gets this agent's requests. A server is current if it responds in time and is in
 * contact with a majority. The selector checks the selected server regularly.
 *
 * If that server stops responding, its check times out (`slow`) or cannot connect (`unreachable`), and the selector
 * checks the others. It switches to the first that is current, and interrupts the requests to the previous server.
 * Their callers repeat them, except for writes that were already sent.
 *
 * A server that is still reachable may only be overloaded, so two waits can delay the switch. The server gets time to
 * recover if the previous check failed too, or if it is congested: it is busy, or many agents may be reconnecting. It
 * gets more time if its replacement is busy, which means that the replacement has reported an overload.
 *
 * While no server is current, the selector repeats its check with a backoff, and switches only from a frozen server to
 * a server that still serves stale reads. Only these checks connect to an unreachable server, so all of the agent's
 * loops share their backoff.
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
  #restart: Restart = { kind: 'none' }
  /** Whether a request waits because it has failed on all servers that are not marked as unreachable. */
  #isExhausted = false
  /** When the preferred server is tried again, if it is not the selected one. */
  #returnAt: number | undefined
  /** Aborted when a check finds a current server. */
  #recovered = new LightSignal()
  /** Resolves after the running or next check. */
  #checked: Deferred<void> = deferred()
  /** When the running or last check started. */
  #checkedAt: number | undefined
  /** When the next check is due. If a check is running at that time, the next one starts after it. */
  #nextCheckAt: number | undefined
  #timer: Timer | undefined
  #isChecking = false
  #phase: 'on demand' | 'started' | 'closed' = 'on demand'

  constructor(deps: ServerSelectorDeps) {
    this.#deps = deps
  }

  /** Whether the selected server was current after the last check. */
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
    this.#selectFirstIfUnknown()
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
    if (this.#failures === 0) this.#checkWithin(fixedTimings.minBackoffMs)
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
    if (!this.#isChecking) this.#checkWithin(rpc.timings.recheckMs)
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
    const restart = this.#restart
    return (
      restart.kind === 'all-stopped' || (restart.kind === 'first-back' && this.#deps.clock.monotonic() < restart.until)
    )
  }

  /** Nothing reports a change of the servers, so the selector notices it when it uses them. */
  #selectFirstIfUnknown(): void {
    const ranked = this.#deps.ranked()
    this.#selected = ranked.find(address => address === this.#selected) ?? ranked[0]
  }

  /** All servers, the selected one first. */
  #all(): readonly string[] {
    const ranked = this.#deps.ranked()
    const selected = ranked.find(address => address === this.#selected)
    if (selected === undefined || selected === ranked[0]) return ranked
    return [selected, ...ranked.filter(address => address !== selected)]
  }

  /** Brings the next check forward to `ms` after the start of the last one. */
  #checkWithin(ms: number): void {
    if (this.#checkedAt === undefined) this.checkNow()
    else this.#checkBy(this.#checkedAt + ms)
  }

  /** Brings the next check forward to `at`. Never delays it. */
  #checkBy(at: number): void {
    if (this.#nextCheckAt !== undefined && this.#nextCheckAt <= at) return
    this.#nextCheckAt = at
    if (!this.#isChecking) this.#setTimer()
  }

  #setTimer(): void {
    const { clock } = this.#deps
    this.#timer?.cancel()
    if (this.#nextCheckAt === undefined || this.#phase === 'closed') return
    this.#timer = clock.after(this.#nextCheckAt - clock.monotonic(), () => void this.#check())
  }

  async #check(): Promise<void> {
    const { rpc, clock, random } = this.#deps
    this.#isChecking = true
    this.#nextCheckAt = undefined
    this.#checkedAt = clock.monotonic()
    const hasCurrent = await this.#select()
    if (hasCurrent) this.#endOutage()
    else this.#failures++
    const delay = hasCurrent ? rpc.timings.checkMs : backoffMs(rpc.timings, this.#failures, random())
    if (this.#phase === 'started') this.#checkWithin(delay)
    this.#isChecking = false
    this.#isExhausted = false
    this.#setTimer()
    this.#checked.resolve()
    this.#checked = deferred()
    if (hasCurrent) void this.#vacateOthers()
  }

  #endOutage(): void {
    if (this.#failures > 0) {
      this.#recovered.abort()
      this.#recovered = new LightSignal()
    }
    this.#restart = { kind: 'none' }
    this.#failures = 0
  }

  /** Resolves to whether the selected server is current, after replacing it if necessary. */
  async #select(): Promise<boolean> {
    this.#selectFirstIfUnknown()
    const [selected, ...others] = this.#all()
    if (selected === undefined) return false
    const result = await checkServer(this.#deps, selected)
    if (result === 'current') {
      await this.#onSelectedCurrent(others)
      return true
    }
    const { isRedirecting, isCongested } = this.#deps.rpc.health(selected)
    if (result !== 'unreachable') this.#onServerBack()
    // If all servers are starting or overloaded, checking the others would triple the handshakes that delay them.
    const deservesWait = result !== 'unreachable' && !isRedirecting && (this.#failures > 0 || isCongested)
    if (deservesWait) {
      this.#recoveryWaitFrom ??= this.#deps.clock.monotonic()
      if (this.#deps.clock.monotonic() - this.#recoveryWaitFrom < this.#deps.rpc.timings.recoveryWaitMs) return false
    }
    this.#recoveryWaitFrom = undefined
    if (deservesWait && this.#isRestarting) return false
    const searchesInTurn = this.#isRestarting && !isRedirecting
    const current = await (searchesInTurn ? this.#checkFirstStarted(others) : this.#checkAll(others))
    const hasSwitched = this.#trySwitch(selected, current ?? this.#replacementIfFrozen(selected, others))
    return hasSwitched && current !== undefined
  }

  async #onSelectedCurrent(others: readonly string[]): Promise<void> {
    this.#busyAlternativeAt = undefined
    this.#recoveryWaitFrom = undefined
    if (!this.#isExhausted || this.#isRestarting) return this.#returnIfDue()
    // The unreachable servers may have restarted since they were last tried.
    const unreachable = others.filter(address => this.#deps.rpc.health(address).state === 'unreachable')
    await findCurrentServer(this.#deps, unreachable)
  }

  /** A server without a quorum still serves stale reads, which a frozen one does not. */
  #replacementIfFrozen(selected: string, others: readonly string[]): string | undefined {
    const { rpc } = this.#deps
    const { state, silentMs } = rpc.health(selected)
    const isFrozen = state === 'slow' && silentMs >= rpc.timings.failoverMs
    return isFrozen ? others.find(address => rpc.health(address).state === 'no-quorum') : undefined
  }

  /** Returns false if there is no replacement, or the switch must wait. */
  #trySwitch(from: string, to: string | undefined): boolean {
    const { rpc, clock, log } = this.#deps
    const { state } = rpc.health(from)
    // If all servers are overloaded, the first to respond is no better than the others, and a move only adds work.
    if (to !== undefined && rpc.health(to).isBusy && state !== 'unreachable') {
      this.#busyAlternativeAt ??= clock.monotonic()
      if (clock.monotonic() - this.#busyAlternativeAt < rpc.timings.deferMs) return false
    }
    this.#busyAlternativeAt = undefined
    if (to === undefined) return false
    log.info('switching to another server', { from, to, reason: state })
    this.#selected = to
    this.#returnAt = undefined
    this.#vacate(from)
    return true
  }

  /** Returns a server that is current, and notices if all servers have stopped. */
  async #checkAll(others: readonly string[]): Promise<string | undefined> {
    const current = await findCurrentServer(this.#deps, others)
    const isStopped = (address: string): boolean => errorCode(this.#deps.rpc.health(address).failure) === 'ECONNREFUSED'
    if (this.#deps.ranked().every(isStopped)) this.#restart = { kind: 'all-stopped' }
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
      this.#onServerBack()
      return result === 'current' ? address : undefined
    }
    return undefined
  }

  #onServerBack(): void {
    if (this.#restart.kind !== 'all-stopped') return
    this.#restart = { kind: 'first-back', until: this.#deps.clock.monotonic() + fixedTimings.restartWaitMs }
  }

  /** Returns to the preferred server some time after a switch, if that server is current and not busy. */
  async #returnIfDue(): Promise<void> {
    const { ranked, rpc, clock, random } = this.#deps
    const [preferred] = ranked()
    if (preferred === undefined || preferred === this.#selected) {
      this.#returnAt = undefined
      return
    }
    const { min, max } = fixedTimings.returnMs
    this.#returnAt ??= clock.monotonic() + min + random() * (max - min)
    if (clock.monotonic() < this.#returnAt) return
    this.#returnAt = undefined
    if ((await isCurrent(this.#deps, preferred)) && !rpc.health(preferred).isBusy) this.#selected = preferred
  }

  /** Requests can be waiting on other servers too, after an error or a move. */
  async #vacateOthers(): Promise<void> {
    const { rpc } = this.#deps
    const waiting = rpc.longPollAddresses()
    this.#selectFirstIfUnknown()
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

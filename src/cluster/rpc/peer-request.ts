import type { Clock, Timer } from '../../lib/async/clock.js'
import type { TurnQueue } from '../../lib/async/turn-queue.js'
import { MusterError } from '../../lib/errors.js'
import type { ClusterGuard } from './cluster-guard.js'
import { findHeader, ignoreResponse } from './outgoing-request.js'
import type { FlowControl, InFlightRequest, OutgoingRequest, ResponseListener } from './outgoing-request.js'
import type { PeerHealth } from './peer-health.js'
import { pinnedId } from './pinned-address.js'
import { headers } from './protocol.js'
import { withRemainingWait } from './remaining-wait.js'
import { unusedError, type TransportRequest } from './transport.js'

export interface PeerRequestDeps {
  readonly address: string
  readonly health: PeerHealth
  readonly guard?: ClusterGuard | undefined
  readonly clock: Clock
  readonly random: () => number
  /** Spreads out the failures of blocking queries, of which a lost connection can have thousands. */
  readonly failures: TurnQueue
  /** Sends the request as soon as there is a connection for it. */
  readonly enqueue: (request: PeerRequest) => void
  /** Called when the request is complete, has failed or is canceled. */
  readonly remove: (request: PeerRequest) => void
}

/** A request to one agent. It handles the responses with which that agent reports that it has not run the request. */
export class PeerRequest implements InFlightRequest, TransportRequest {
  readonly outgoing: OutgoingRequest
  /** Identifies this request among the pending requests of its `Peer`, which sets it. */
  id = 0
  readonly #deps: PeerRequestDeps
  #listener: ResponseListener
  #state: 'unsent' | 'sent' | 'deferred' | 'responding' | 'done' = 'unsent'
  /** Times are in monotonic ms. */
  readonly #createdAt: number
  /** Until when the peer may defer it. */
  readonly #deferrableUntil: number
  #deferrals = 0
  #timer: Timer | undefined
  /** Set while a transport has the request. */
  #abort: (() => void) | undefined

  constructor(outgoing: OutgoingRequest, listener: ResponseListener, deps: PeerRequestDeps) {
    this.outgoing = outgoing
    this.#listener = listener
    this.#deps = deps
    this.#createdAt = deps.clock.monotonic()
    this.#deferrableUntil = this.#createdAt + (outgoing.deferMs ?? 0)
  }

  get target(): string {
    const { method, path } = this.outgoing
    return withRemainingWait(method, path, this.#deps.clock.monotonic() - this.#createdAt)
  }

  get hasConnection(): boolean {
    return this.#abort !== undefined
  }

  /** Whether its caller can repeat it on another agent. */
  get mayMove(): boolean {
    const { isRepeatable, kind } = this.outgoing
    return !this.hasConnection || (isRepeatable && (this.#state !== 'responding' || kind === 'continuous'))
  }

  /** Queues the request, or defers it if the peer is busy. The delay doubles each time. */
  submit(): void {
    const { clock, random, health, enqueue } = this.#deps
    const { retryAfterMs } = health
    const remainingMs = retryAfterMs > 0 ? this.#deferrableUntil - clock.monotonic() : 0
    if (remainingMs <= 0) enqueue(this)
    else
      this.#timer = clock.after(Math.min(remainingMs, retryAfterMs * 2 ** this.#deferrals++ * (1 + random())), () => {
        this.submit()
      })
  }

  cancel(): void {
    this.#listener = ignoreResponse
    this.#finish()
  }

  /** Stops the request, and reports an error to its listener. */
  interrupt(error: Error, mayHaveBeenSent = this.hasConnection): void {
    if (this.#state === 'done') return
    const { kind } = this.outgoing
    const report = (): void => {
      this.#listener.failed(error, mayHaveBeenSent)
    }
    this.#finish()
    if (kind === 'blocking') void this.#deps.failures.wait().then(report)
    else queueMicrotask(report)
  }

  onSend(abort: () => void): string[] {
    const { address, guard, health, clock } = this.#deps
    const all = [...this.outgoing.headers]
    const clusterId = guard?.id
    const wanClusterId = pinnedId(address)
    this.#state = 'sent'
    this.#abort = abort
    if (this.outgoing.kind === 'short') health.recordExpectation()
    if (clock.monotonic() < this.#deferrableUntil) all.push(headers.deferrable, '1')
    if (clusterId !== undefined && this.outgoing.anyCluster !== true) all.push(headers.cluster, clusterId)
    if (wanClusterId !== undefined) all.push(headers.wanCluster, wanClusterId)
    return all
  }

  resend(): void {
    if (this.#state === 'done') return
    this.#state = 'unsent'
    this.#abort = undefined
    this.submit()
  }

  head(status: number, rawHeaders: readonly string[], control: FlowControl): void {
    const { address, guard, health } = this.#deps
    const has = (name: string): boolean => status === 503 && findHeader(rawHeaders, name) !== undefined
    if (has(headers.otherCluster) || has(headers.closing)) {
      const error = has(headers.closing)
        ? new MusterError('CLUSTER_CLOSED', 'it is stopping')
        : (guard?.recordSkipped(address, findHeader(rawHeaders, headers.cluster)) ?? unusedError)
      health.recordFailure(error)
      this.interrupt(error, false)
      return
    }
    health.recordLoad(Number(findHeader(rawHeaders, headers.busy) ?? 0))
    if (has(headers.elsewhere)) health.recordRedirect()
    if (this.#state === 'done') return
    this.#state = has(headers.deferred) ? 'deferred' : 'responding'
    if (this.#state === 'responding') this.#listener.head?.(status, rawHeaders, control)
  }

  data(chunk: Buffer, control: FlowControl): void {
    if (this.#state === 'responding') this.#listener.data(chunk, control)
  }

  end(): void {
    this.#abort = undefined
    if (this.#state === 'deferred') this.resend()
    else if (this.#state === 'responding') {
      this.#finish()
      this.#listener.end()
    }
  }

  failed(error: Error, mayHaveBeenSent: boolean): void {
    this.#abort = undefined
    this.interrupt(error, mayHaveBeenSent)
  }

  #finish(): void {
    const abort = this.#abort
    this.#state = 'done'
    this.#abort = undefined
    this.#timer?.cancel()
    this.#deps.remove(this)
    abort?.()
  }
}

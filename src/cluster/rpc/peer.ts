import { TurnQueue } from '../../lib/async/turn-queue.js'
import { MusterError } from '../../lib/errors.js'
import type { Timings } from '../timings.js'
import type { ClusterGuard } from './cluster-guard.js'
import { connect, type ConnectDeps } from './connect.js'
import { MultiplexedTransport } from './multiplex/multiplexed-transport.js'
import { byKind, requestKinds } from './outgoing-request.js'
import type { InFlightRequest, OutgoingRequest, ResponseListener } from './outgoing-request.js'
import { PeerHealth } from './peer-health.js'
import { PeerRequest, type PeerRequestDeps } from './peer-request.js'
import type { TransportDeps } from './transport.js'
import { goneError } from './unreachable.js'
import { InFlight } from '../../lib/data/in-flight.js'

/** Maximum pending requests. Each kind is counted separately, so that other kinds cannot crowd out a heartbeat. */
const maxPending = 65_536
const failuresPerTurn = 64

export interface PeerDeps extends ConnectDeps {
  readonly guard?: ClusterGuard | undefined
  readonly timings: () => Timings
  readonly random: () => number
}

/**
 * Opens the connections to one agent, and holds the requests that wait for them. An attempt to connect outlives the
 * request that caused it. While the peer is slow, busy or unreachable, there is one attempt at a time. A request that
 * times out therefore never causes an additional connection to the peer.
 */
export class Peer {
  readonly health: PeerHealth
  readonly #deps: PeerDeps & PeerRequestDeps & TransportDeps
  readonly #pending = byKind(() => new InFlight<PeerRequest>())
  /** The pending requests that only lack a connection. */
  readonly #waiting = byKind(() => new Set<PeerRequest>())
  readonly #attempts = new Set<{ cancel(): void }>()
  readonly #transport: MultiplexedTransport
  #usedAt: number

  constructor(address: string, deps: PeerDeps) {
    this.health = new PeerHealth(deps.clock, deps.timings)
    this.#usedAt = deps.clock.monotonic()
    this.#deps = {
      ...deps,
      address,
      health: this.health,
      failures: new TurnQueue(failuresPerTurn),
      dispatch: this.#dispatch,
      enqueue: request => {
        const waiting = this.#waiting[request.outgoing.kind]
        if (waiting.size === 0 && this.#transport.send(request)) return
        waiting.add(request)
        this.#dispatch()
      },
      remove: request => {
        this.#pending[request.outgoing.kind].delete(request.id)
        this.#waiting[request.outgoing.kind].delete(request)
      },
    }
    this.#transport = new MultiplexedTransport(this.#deps)
  }

  /** Milliseconds since the last request; 0 while one is pending. */
  get unusedMs(): number {
    return this.#hasPending ? 0 : this.#deps.clock.monotonic() - this.#usedAt
  }

  get hasLongPolls(): boolean {
    return this.#pending.continuous.size + this.#pending.blocking.size > 0
  }

  /** @throws MusterError CLUSTER_BUSY if too many requests are pending */
  send(outgoing: OutgoingRequest, listener: ResponseListener): InFlightRequest {
    const { address, clock } = this.#deps
    const pending = this.#pending[outgoing.kind]
    if (pending.size >= maxPending)
      throw new MusterError('CLUSTER_BUSY', `${maxPending} requests to ${address} are already in flight`)
    const request = new PeerRequest(outgoing, listener, this.#deps)
    this.#usedAt = clock.monotonic()
    request.id = pending.add(request)
    request.submit()
    return request
  }

  /**
   * Fails requests so that their callers use another agent: those that are not sent yet or can be repeated, and with
   * `all` the others too.
   */
  interrupt(error: Error, all: boolean): void {
    this.#fail(error, request => !request.hasConnection)
    this.#fail(error, request => all || request.mayMove)
  }

  /** Sends waiting blocking queries and later requests over new connections. The other requests in flight finish. */
  reconnect(): void {
    this.#retire()
    this.#transport.moveBlockingQueries()
  }

  #retire(): void {
    for (const attempt of this.#attempts) attempt.cancel()
    this.#attempts.clear()
    this.#transport.retire()
    this.#dispatch()
  }

  closeRetired(error: Error): void {
    this.#transport.closeRetired(error)
  }

  close(error: Error): void {
    this.#fail(error, request => !request.hasConnection)
    this.#retire()
    this.closeRetired(error)
  }

  /** Call it every second. A new connection shows whether the host of a silent peer is still there. */
  check(): void {
    const { state, silentMs } = this.health
    const isSilent = state === 'slow' && silentMs >= this.#deps.timings().failoverMs
    this.#transport.check()
    if (isSilent && this.#hasPending && this.#mayConnect()) this.#connect()
    this.#dispatch()
  }

  get #hasPending(): boolean {
    return requestKinds.some(kind => this.#pending[kind].size > 0)
  }

  /** Sends the waiting requests that have a connection, and opens connections for the others. */
  readonly #dispatch = (): void => {
    for (const kind of requestKinds)
      for (const request of this.#waiting[kind]) {
        if (!this.#transport.send(request)) break
        this.#waiting[kind].delete(request)
      }
    const missing = this.#transport.missingConnections(this.#waiting)
    while (this.#attempts.size < missing && this.#mayConnect()) this.#connect()
  }

  #mayConnect(): boolean {
    const { isInContact, isCongested } = this.health
    return this.#attempts.size === 0 || (isInContact && !isCongested)
  }

  #connect(): void {
    const { address, timings } = this.#deps
    const attempt = {
      cancel: connect(this.#deps, address, timings(), (outcome, isAccepted) => {
        this.#attempts.delete(attempt)
        if (outcome instanceof Error) {
          this.#onConnectFailed(outcome, isAccepted)
          return
        }
        this.health.recordContact()
        this.#transport.add(outcome, this.#waiting)
        this.#dispatch()
      }),
    }
    this.#attempts.add(attempt)
    this.health.recordExpectation()
  }

  #onConnectFailed(error: Error, isAccepted: boolean): void {
    const { address, timings } = this.#deps
    this.health.recordFailure(error)
    this.#fail(error, request => !request.hasConnection)
    // The peer is gone if its host did not accept this connection and the open connections are silent. A peer that is
    // merely slow would show at least one of these signs of life.
    if (!isAccepted && this.health.silentMs >= timings().connectMs) this.close(goneError(address))
  }

  #fail(error: Error, isAffected: (request: PeerRequest) => boolean): void {
    for (const kind of requestKinds)
      for (const request of [...this.#pending[kind]]) if (isAffected(request)) request.interrupt(error)
  }
}

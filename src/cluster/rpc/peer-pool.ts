import type { Socket } from 'node:net'
import type { Client } from 'undici'
import type { Timer } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import type { Timings } from '../timings.js'
import type { ClusterGuard } from './cluster-guard.js'
import { connect, type ConnectDeps } from './connect.js'
import { Connection, type ConnectionEvents } from './connection.js'
import { ignoreResponse, lanes } from './outgoing-request.js'
import type { InFlightRequest, Lane, OutgoingRequest, ResponseListener } from './outgoing-request.js'
import { PeerHealth } from './peer-health.js'
import { headers, pingPath, protocolRange } from './protocol.js'

const maxActive: Readonly<Record<Lane, number>> = { short: 32, long: 512, continuous: 512, blocking: 1024 }
const maxPending = 4096
/** Attempts to connect to a responsive peer at once: as many as there are connections, within these bounds. */
const maxAttempts = { min: 4, max: 64 }
/** This many quick RPCs wait for a connection in use, since a new one costs a congested peer more than they do. */
const sharedIfCongested = 4
/** Bounds on how long a peer may be silent before it is pinged, in milliseconds. */
const pingAfterMs = { min: 3000, max: 15_000 }

export interface PeerPoolDeps extends ConnectDeps {
  readonly guard?: ClusterGuard | undefined
  readonly timings: () => Timings
  readonly random: () => number
  /** Loads undici's client. */
  readonly loadClient: () => Promise<typeof Client>
}

interface PendingRequest {
  readonly request: OutgoingRequest
  listener: ResponseListener
  /** Until when the peer may defer it, in monotonic ms. */
  readonly deferrableUntil: number
  deferrals: number
  /** Set while it is deferred. */
  timer: Timer | undefined
  connection: Connection | undefined
  /** When it was submitted, or else when it got its connection. */
  since: number
}

/**
 * The connections to one agent, and the requests that wait for one. A request takes the first connection that becomes
 * free, and an attempt to connect outlives the request that caused it. While the peer is slow, busy or unreachable,
 * there is one attempt at a time. So no timeout costs the peer a new connection.
 */
export class PeerPool {
  readonly health: PeerHealth
  readonly #address: string
  readonly #deps: PeerPoolDeps
  readonly #pending = new Set<PendingRequest>()
  readonly #queues = byLane(() => new Set<PendingRequest>())
  readonly #active = byLane(() => 0)
  /** Every open connection, with its request. */
  readonly #connections = new Map<Connection, PendingRequest | undefined>()
  /** The last one is used first, so that surplus connections expire. */
  #idle: Connection[] = []
  /** Connections that use a previous encryption key, and get no further request. */
  readonly #retired = new Set<Connection>()
  /** Connections opened since the last contact. Without TLS, a peer that does not run completes them too. */
  readonly #unconfirmed = new Set<Connection>()
  readonly #attempts = new Set<{ cancel(): void }>()
  #hasShortRequests = false
  #usedAt: number
  /** When the peer last sent something or was pinged, or a wait for it started. */
  #checkedAt = 0

  constructor(address: string, deps: PeerPoolDeps) {
    this.#address = address
    this.#deps = deps
    this.health = new PeerHealth(deps.clock, deps.timings)
    this.#usedAt = deps.clock.monotonic()
  }

  /** Milliseconds since the last request; 0 while one is pending. */
  get unusedMs(): number {
    return this.#pending.size > 0 ? 0 : this.#deps.clock.monotonic() - this.#usedAt
  }

  get hasLongPolls(): boolean {
    return this.#active.continuous + this.#active.blocking > 0
  }

  /** @throws MusterError CLUSTER_BUSY if too many requests are pending */
  send(request: OutgoingRequest, listener: ResponseListener): InFlightRequest {
    if (this.#pending.size >= maxPending)
      throw new MusterError('CLUSTER_BUSY', `${maxPending} requests to ${this.#address} are already in flight`)
    this.#usedAt = this.#deps.clock.monotonic()
    if (this.#pending.size === 0) this.#checkedAt = this.#usedAt
    this.#hasShortRequests ||= request.lane === 'short'
    const pending = this.#add(request, listener)
    this.#submit(pending)
    return new RequestHandle(pending, this.#release)
  }

  /**
   * Fails requests so that their callers use another agent: those that are not sent yet or can be repeated, and with
   * `all` the others too.
   */
  interrupt(error: Error, all: boolean): void {
    for (const pending of [...this.#pending]) {
      const { request, listener, connection } = pending
      const mayRepeat = request.isRepeatable && (connection?.progress !== 'responding' || request.lane === 'continuous')
      if (!all && !mayRepeat && connection !== undefined) continue
      this.#release(pending, request.lane === 'short')
      listener.failed(error, connection !== undefined)
    }
  }

  /** Lets the requests in flight finish, and sends later ones over new connections. */
  retire(): void {
    for (const connection of this.#connections.keys()) this.#retired.add(connection)
    this.#cancelAttempts()
    for (const connection of [...this.#idle]) connection.close(unused)
    this.#dispatch()
  }

  closeRetired(error: Error): void {
    for (const connection of [...this.#retired]) connection.close(error)
  }

  close(error: Error): void {
    this.#cancelAttempts()
    this.#failWaiting(error)
    for (const connection of [...this.#connections.keys()]) connection.close(error)
  }

  /**
   * Call it every second. Finds out whether a silent peer is still there; a host that has vanished would otherwise
   * block its requests for about 15 minutes.
   */
  check(): void {
    const now = this.#deps.clock.monotonic()
    const { patienceMs, silenceMs, failoverMs } = this.#deps.timings()
    const { silentMs, state } = this.health
    for (const { connection, listener, since } of [...this.#pending]) {
      if (connection === undefined || now - since < patienceMs) continue
      this.#unconfirmed.delete(connection)
      // The peer responds to later requests, so this connection is broken.
      if (listener === ignoreResponse && silentMs === 0) connection.close(unused)
      else if (silentMs >= silenceMs && now - since >= silenceMs) connection.close(this.#goneError())
    }
    if (this.#pending.size === 0) return
    if (state === 'slow' && silentMs >= failoverMs && this.#mayConnect()) this.#connect()
    if (now - this.#checkedAt >= pingAfterMs.min && now - this.#checkedAt >= this.#allowedSilence(now)) this.#ping()
  }

  /**
   * Grows with the time that the newest request has waited: an old one is probably a long poll, and the thousands of
   * agents that hold one at a server must not all ping it every few seconds.
   */
  #allowedSilence(now: number): number {
    let allowedMs = Infinity
    for (const { request, listener, since } of this.#pending) {
      if (request.lane === 'short' || listener === ignoreResponse) continue
      allowedMs = Math.min(allowedMs, pingAfterMs.max, request.lane === 'continuous' ? Infinity : (now - since) / 2)
    }
    return allowedMs
  }

  #ping(): void {
    this.#checkedAt = this.#deps.clock.monotonic()
    if (this.#queues.short.size === 0) this.#submit(this.#add(ping, ignoreResponse))
  }

  #add(request: OutgoingRequest, listener: ResponseListener): PendingRequest {
    const since = this.#deps.clock.monotonic()
    const deferrableUntil = since + (request.deferMs ?? 0)
    const pending = { request, listener, deferrableUntil, deferrals: 0, timer: undefined, connection: undefined, since }
    this.#pending.add(pending)
    return pending
  }

  /** Queues a request, or defers it if the peer is busy. The delay doubles each time. */
  #submit(pending: PendingRequest): void {
    const { clock, random } = this.#deps
    const { retryAfterMs } = this.health
    const remainingMs = retryAfterMs > 0 ? pending.deferrableUntil - clock.monotonic() : 0
    if (remainingMs <= 0) this.#enqueue(pending)
    else
      pending.timer = clock.after(
        Math.min(remainingMs, retryAfterMs * 2 ** pending.deferrals++ * (1 + random())),
        () => {
          this.#submit(pending)
        },
      )
  }

  #enqueue(pending: PendingRequest): void {
    this.#queues[pending.request.lane].add(pending)
    this.#dispatch()
  }

  /** Gives free connections to the waiting requests, and opens more if some are left. */
  #dispatch(): void {
    let waiting = 0
    for (const lane of lanes) {
      const queue = this.#queues[lane]
      if (queue.size === 0) continue
      for (const pending of queue) {
        const connection = this.#active[lane] < maxActive[lane] ? this.#takeIdle(lane) : undefined
        if (connection === undefined) break
        queue.delete(pending)
        this.#start(pending, connection)
      }
      if (lane === 'short' && this.health.isCongested && queue.size <= sharedIfCongested * this.#active.short) continue
      waiting += Math.min(queue.size, maxActive[lane] - this.#active[lane])
    }
    while (this.#attempts.size < waiting && this.#mayConnect()) this.#connect()
  }

  /** A request that blocks leaves the last connection to the heartbeats. */
  #takeIdle(lane: Lane): Connection | undefined {
    const isLast = this.#connections.size - this.#active.continuous - this.#active.blocking <= 1
    if (isLast && this.#hasShortRequests && (lane === 'continuous' || lane === 'blocking')) return undefined
    return this.#idle.pop()
  }

  #start(pending: PendingRequest, connection: Connection): void {
    const { request, listener, deferrableUntil } = pending
    pending.connection = connection
    pending.since = this.#deps.clock.monotonic()
    this.#connections.set(connection, pending)
    this.#active[request.lane]++
    if (request.lane === 'short') this.health.recordExpectation()
    connection.send(request, pending.since < deferrableUntil, this.#deps.guard?.id, listener)
  }

  #mayConnect(): boolean {
    if (!this.health.isInContact) return this.#attempts.size + this.#unconfirmed.size === 0
    const { min, max } = maxAttempts
    return this.#attempts.size < (this.health.isCongested ? 1 : Math.min(max, Math.max(min, this.#connections.size)))
  }

  #connect(): void {
    const timings = this.#deps.timings()
    const attempt = { cancel: (): void => undefined }
    this.#attempts.add(attempt)
    const onFailed = (error: Error, isAccepted = true): void => {
      if (!this.#attempts.delete(attempt)) return
      this.health.recordFailure(error)
      this.#failWaiting(error)
      // A slow peer's host still accepts connections, or it sends something on the open ones.
      if (!isAccepted && this.health.silentMs >= timings.connectMs) this.close(this.#goneError())
    }
    this.#deps.loadClient().then(HttpClient => {
      if (!this.#attempts.has(attempt)) return
      // Without TLS, a peer owes no response to a new connection.
      if (this.#deps.secured !== undefined || this.#queues.short.size > 0) this.health.recordExpectation()
      attempt.cancel = connect(this.#deps, this.#address, timings, (outcome, isAccepted) => {
        if (outcome instanceof Error) onFailed(outcome, isAccepted)
        else if (this.#attempts.delete(attempt)) this.#onConnected(HttpClient, outcome)
      })
    }, onFailed)
  }

  #onConnected(HttpClient: typeof Client, socket: Socket): void {
    const connection = new Connection(HttpClient, this.#address, socket, this.#events)
    this.#connections.set(connection, undefined)
    this.#unconfirmed.add(connection)
    if (this.#deps.secured !== undefined) this.#events.onContact()
    this.#idle.push(connection)
    this.#dispatch()
    // The peer closes a connection on which no first request arrives.
    if (this.#idle.at(-1) === connection) this.#submit(this.#add(ping, ignoreResponse))
  }

  readonly #events: ConnectionEvents = {
    onContact: retryAfterMs => {
      this.health.recordContact()
      this.#checkedAt = this.#deps.clock.monotonic()
      if (this.#unconfirmed.size > 0) this.#unconfirmed.clear()
      if (retryAfterMs !== undefined) this.health.recordLoad(retryAfterMs)
    },
    onRedirect: () => {
      this.health.recordRedirect()
    },
    onOtherCluster: (connection, id) => {
      const error = this.#deps.guard?.recordSkipped(this.#address, id) ?? unused
      this.health.recordFailure(error)
      connection.close(error)
    },
    onDone: (connection, isDeferred) => {
      const pending = this.#detach(connection)
      // By then undici has closed the connection if it cannot be used again.
      queueMicrotask(() => {
        if (this.#retired.has(connection) || !connection.isOpen) connection.close(unused)
        else this.#idle.push(connection)
        if (pending !== undefined && this.#pending.has(pending)) this.#submit(pending)
        this.#dispatch()
      })
      if (pending !== undefined && (!isDeferred || pending.listener === ignoreResponse)) this.#pending.delete(pending)
    },
    onClosed: (connection, error) => {
      const pending = this.#detach(connection)
      for (const set of [this.#connections, this.#retired, this.#unconfirmed]) set.delete(connection)
      this.#idle = this.#idle.filter(other => other !== connection)
      if (pending !== undefined) this.#onLost(pending, connection, error)
      this.#dispatch()
    },
  }

  #onLost(pending: PendingRequest, { progress, hasResponded }: Connection, error: Error): void {
    const isByPeer = !(error instanceof MusterError) && !isInvalidRequest(error)
    // The peer closed an idle connection just before it was used.
    if (isByPeer && hasResponded && progress === 'unsent') {
      this.#enqueue(pending)
      return
    }
    this.#pending.delete(pending)
    // A peer that rejects this agent closes a new connection without a response, but does not hold a query first.
    const waitedMs = this.#deps.clock.monotonic() - pending.since
    const wasHeld = pending.request.lane === 'blocking' && waitedMs >= this.#deps.timings().slowMs
    if (isByPeer && !hasResponded && !wasHeld) this.health.recordFailure(error)
    else if (isByPeer) this.health.recordDisconnect()
    pending.listener.failed(error, progress !== 'unsent')
  }

  #detach(connection: Connection): PendingRequest | undefined {
    const pending = this.#connections.get(connection)
    if (pending === undefined) return undefined
    this.#connections.set(connection, undefined)
    this.#active[pending.request.lane]--
    pending.connection = undefined
    return pending
  }

  /** Detaches a request from its caller. */
  readonly #release = (pending: PendingRequest, retainsConnection: boolean): void => {
    const { connection, request } = pending
    pending.listener = ignoreResponse
    if (connection === undefined) {
      pending.timer?.cancel()
      this.#queues[request.lane].delete(pending)
      this.#pending.delete(pending)
    } else if (retainsConnection) connection.listener = ignoreResponse
    else connection.close(unused)
  }

  #goneError(): MusterError {
    return new MusterError('CLUSTER_GONE', `${this.#address} stopped responding`)
  }

  #failWaiting(error: Error): void {
    for (const pending of [...this.#pending]) {
      const { listener, connection } = pending
      if (connection !== undefined) continue
      this.#release(pending, false)
      listener.failed(error, false)
    }
  }

  #cancelAttempts(): void {
    for (const attempt of this.#attempts) attempt.cancel()
    this.#attempts.clear()
  }
}

class RequestHandle implements InFlightRequest {
  readonly #pending: PendingRequest
  readonly #release: (pending: PendingRequest, retainsConnection: boolean) => void

  constructor(pending: PendingRequest, release: (pending: PendingRequest, retainsConnection: boolean) => void) {
    this.#pending = pending
    this.#release = release
  }

  get hasConnection(): boolean {
    return this.#pending.connection !== undefined
  }
  cancel(): void {
    this.#release(this.#pending, false)
  }
  abandon(): void {
    this.#release(this.#pending, true)
  }
}

const byLane = <Value>(create: () => Value): Record<Lane, Value> => ({
  short: create(),
  long: create(),
  continuous: create(),
  blocking: create(),
})

const isInvalidRequest = (error: NodeJS.ErrnoException): boolean => error.code === 'UND_ERR_INVALID_ARG'

const unused = new MusterError('CLUSTER_ABORTED', 'the connection is no longer needed')

const ping: OutgoingRequest = {
  lane: 'short',
  method: 'GET',
  path: pingPath,
  headers: [headers.protocol, protocolRange],
  body: null,
  isRepeatable: true,
}

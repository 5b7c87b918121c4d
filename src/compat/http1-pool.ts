import type { Socket } from 'node:net'
import { byKind, requestKinds, type OutgoingRequest } from '../cluster/rpc/outgoing-request.js'
import { headers, pingPath, protocolRange } from '../cluster/rpc/protocol.js'
import { unusedError } from '../cluster/rpc/transport.js'
import type { Transport, TransportDeps, TransportRequest, WaitingRequests } from '../cluster/rpc/transport.js'
import { goneError } from '../cluster/rpc/unreachable.js'
import { Http1Connection, type Http1Events } from './http1-connection.js'

/** `reserved` is for callers with few blocking queries, so that a large template does not cost a program its lock. */
const maxBlocking = { shared: 1024, reserved: 128 }
const maxActive = { short: 32, long: 512, continuous: 512, blocking: maxBlocking.shared + maxBlocking.reserved }
/** This many quick RPCs wait for a connection in use, since a new one costs a congested peer more than they do. */
const sharedIfCongested = 4
/** Bounds on how long a peer may be silent before it is pinged, in milliseconds. */
const pingAfterMs = { min: 3000, max: 15_000 }

const ping: OutgoingRequest = {
  kind: 'short',
  method: 'GET',
  path: pingPath,
  headers: [headers.protocol, protocolRange],
  body: null,
  isRepeatable: true,
}

/**
 * The connections to an agent of 0.4.0 or earlier, which needs one for each request in flight. Each kind of request has
 * its own limit, so blocking queries delay neither heartbeats nor writes.
 */
export class Http1Pool implements Transport, Http1Events {
  readonly #deps: TransportDeps
  readonly #sendPing: (ping: OutgoingRequest) => void
  readonly #active = byKind(() => 0)
  readonly #connections = new Set<Http1Connection>()
  readonly #retired = new Set<Http1Connection>()
  /** The last one is used first, so that surplus connections expire. */
  #idle: Http1Connection[] = []
  #hasShortRequests = false
  /** When the peer last sent something or was pinged, or a wait for it started. */
  #checkedAt = 0

  constructor(deps: TransportDeps, sendPing: (ping: OutgoingRequest) => void) {
    this.#deps = deps
    this.#sendPing = sendPing
  }

  get size(): number {
    return this.#connections.size - this.#retired.size
  }

  rejects({ hasFewWatches }: OutgoingRequest, pending: number): boolean {
    return pending >= (hasFewWatches === true ? maxActive.blocking : maxBlocking.shared)
  }

  add(socket: Socket): void {
    const connection = new Http1Connection(socket, this.#deps, this)
    this.#connections.add(connection)
    this.#idle.push(connection)
    // The peer closes a connection on which no first request arrives.
    queueMicrotask(() => {
      if (this.#idle.at(-1) === connection) this.#sendPing(ping)
    })
  }

  /** A request that blocks leaves the last connection to the heartbeats. */
  send(request: TransportRequest): boolean {
    const { kind } = request.outgoing
    const isLast = this.#connections.size - this.#active.continuous - this.#active.blocking <= 1
    this.#hasShortRequests ||= kind === 'short'
    if (isLast && this.#hasShortRequests && (kind === 'continuous' || kind === 'blocking')) return false
    if (this.#idle.length === this.#connections.size) this.#checkedAt = this.#deps.clock.monotonic()
    const connection = this.#active[kind] < maxActive[kind] ? this.#idle.pop() : undefined
    if (connection === undefined) return false
    this.#active[kind]++
    connection.send(request)
    return true
  }

  missingConnections(waiting: WaitingRequests): number {
    const shares = this.#deps.health.isCongested && waiting.short.size <= sharedIfCongested * this.#active.short
    return requestKinds
      .filter(kind => kind !== 'short' || !shares)
      .reduce((sum, kind) => sum + Math.min(waiting[kind].size, maxActive[kind] - this.#active[kind]), 0)
  }

  check(): void {
    const { clock, timings, health, address } = this.#deps
    const now = clock.monotonic()
    const { patienceMs, silenceMs } = timings()
    let allowedSilenceMs = Infinity
    for (const connection of [...this.#connections]) {
      const outgoing = connection.request?.outgoing
      const waitedMs = now - connection.since
      if (outgoing === undefined) continue
      const isUnwanted = connection.isAbandoned || outgoing === ping
      // The peer responds to later requests, so this connection is broken.
      if (isUnwanted && waitedMs >= patienceMs && health.silentMs === 0) connection.close(unusedError)
      else if (health.silentMs >= silenceMs && waitedMs >= silenceMs) connection.close(goneError(address))
      // An old request is probably a long poll, and thousands of agents must not all ping a server every few seconds.
      else if (!isUnwanted && outgoing.kind !== 'short')
        allowedSilenceMs = Math.min(
          allowedSilenceMs,
          pingAfterMs.max,
          outgoing.kind === 'continuous' ? Infinity : waitedMs / 2,
        )
    }
    if (now - this.#checkedAt < Math.max(pingAfterMs.min, allowedSilenceMs)) return
    this.#checkedAt = now
    this.#sendPing(ping)
  }

  retire(): void {
    for (const connection of this.#connections) this.#retired.add(connection)
    for (const connection of this.#idle) connection.close(unusedError)
  }

  closeRetired(error: Error): void {
    for (const connection of this.#retired) connection.close(error)
  }

  onInput(): void {
    this.#deps.health.recordContact()
    this.#checkedAt = this.#deps.clock.monotonic()
  }

  onDone(connection: Http1Connection, { outgoing }: TransportRequest): void {
    this.#active[outgoing.kind]--
    // By then undici has closed the connection if it cannot be used again.
    queueMicrotask(() => {
      if (this.#retired.has(connection) || !connection.isOpen) connection.close(unusedError)
      else this.#idle.push(connection)
      this.#deps.dispatch()
    })
  }

  onClosed(connection: Http1Connection): void {
    this.#connections.delete(connection)
    this.#retired.delete(connection)
    this.#idle = this.#idle.filter(other => other !== connection)
    queueMicrotask(this.#deps.dispatch)
  }
}

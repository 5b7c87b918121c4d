import { connector } from '../../lib/http/connector.js'
import type * as HttpClient from '../../lib/http/http-client.js'
import type { Dispatcher, Pool } from 'undici'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { removedKeyGraceMs } from './peer-acceptor.js'
import { headers, pingPath, protocolRange } from './protocol.js'
import { UndiciHandler, type ResponseListener, type InFlightRequest } from './undici-handler.js'
import { secureConnector, type RpcSecurity } from './secure-connector.js'

/**
 * A lane is a separate connection pool to one address: `short` for quick RPCs, `long` for slow RPCs, streams and API
 * requests, and `blocking` for blocking queries. That way a thousand blocking queries delay neither heartbeats nor
 * writes.
 */
export type Lane = 'short' | 'long' | 'blocking'

export const laneOf = (target: string): Lane => (/[?&]index=/.test(target) ? 'blocking' : 'long')

/**
 * The lane of a request, or `continuous` for a long poll that the caller repeats for as long as it runs. That uses the
 * `long` lane, but is expected to wait, so sending one does not make the next liveness ping come sooner.
 */
export type RequestKind = Lane | 'continuous'

/** `borrowed` is the number of short-lane connections that long requests may borrow. */
const max = { addresses: 4096, connections: { short: 16, long: 512, blocking: 1024 }, borrowed: 8, inFlight: 4096 }
/** In ms. An address is dropped if it does not respond to a ping within `ping`, or has been unused for `forget`. */
const timingMs = { connect: 3000, idle: 30_000, ping: 4000, forget: 120_000 }
/** Bounds on how long an address may be silent before it is pinged, in milliseconds. */
const silenceMs = { min: 3000, max: 15_000 }

/**
 * Returns how many milliseconds an address may be silent before it is pinged, given how long its newest long request
 * has waited. The time grows with the wait: an old request is probably a long poll, and the thousands of agents that
 * hold one at a server must not all ping it every few seconds.
 */
const allowedSilence = (waited: number): number => Math.min(silenceMs.max, Math.max(silenceMs.min, waited / 2))

interface Connections {
  readonly pool: Pool
  open: number
  inFlight: number
}

interface PeerConnections {
  readonly lanes: Map<Lane, Connections>
  /** Pools created with previous encryption keys. They get no new requests. */
  readonly draining: Set<Pool>
  /** Long requests that borrowed a short-lane connection. */
  borrowed: number
  inFlight: number
  lastContactAt: number
  lastUsedAt: number
  /** Long requests in flight, excluding `continuous` ones, and when the newest was sent. */
  longRequests: number
  newestLongRequestAt: number
  pinging: boolean
  /** Blocking queries and continuous requests in flight. They change nothing, so they can be repeated elsewhere. */
  readonly longPolls: Set<UndiciHandler>
}

type PoolConnector = NonNullable<Pool.Options['connect']>

export interface PoolsDeps {
  readonly clock: Clock
  /** Absent for plaintext. */
  readonly secured?: RpcSecurity | undefined
}

/** The body is not read until there is a connection. */
export interface PoolRequest {
  readonly method: string
  readonly path: string
  readonly headers: readonly string[]
  readonly body: string | Buffer | AsyncIterable<Buffer> | null
}

/**
 * Connection pools to other agents, opened on demand and closed when idle. Pings an address that stays silent while
 * requests are pending; otherwise a host that vanished would block them for about 15 minutes.
 */
export class Pools {
  readonly #clock: Clock
  readonly #connect: PoolConnector
  readonly #peers = new Map<string, PeerConnections>()
  #undici: Promise<typeof HttpClient> | undefined
  #timer: Timer | undefined
  #closed = false

  constructor({ clock, secured }: PoolsDeps) {
    this.#clock = clock
    this.#connect =
      secured === undefined
        ? connector({}, timingMs.connect)
        : secureConnector({ ...secured, clock, timeout: timingMs.connect })
    secured?.identity.keyring?.onChange(change => {
      if (change !== 'install') this.#drainPools()
      if (change === 'remove')
        clock.after(removedKeyGraceMs, () => {
          this.#destroyDraining()
        })
    })
  }

  /** Sends one request. If the pool is full or closed, the request fails as not sent. */
  async send(
    address: string,
    kind: RequestKind,
    request: PoolRequest,
    listener: ResponseListener,
  ): Promise<InFlightRequest> {
    const lane = kind === 'continuous' ? 'long' : kind
    const handler = new UndiciHandler(listener, () => {
      this.#recordContact(address)
    })
    try {
      const { Pool } = await this.#loadUndici()
      const peer = this.#peer(address)
      if (this.#closed) throw new MusterError('CLUSTER_CLOSED', 'the agent is closing')
      if (peer.inFlight >= max.inFlight)
        throw new MusterError('CLUSTER_BUSY', `${peer.inFlight} requests to ${address} are already in flight`)
      peer.lastUsedAt = this.#clock.monotonic()
      const isLong = kind === 'long' || kind === 'blocking'
      if (isLong) peer.newestLongRequestAt = peer.lastUsedAt
      if (peer.inFlight === 0) peer.lastContactAt = peer.lastUsedAt
      const actualLane = laneFor(peer, lane)
      const connections = this.#connections(Pool, peer, address, actualLane)
      const release = trackInFlight(peer, connections, actualLane === lane ? 0 : 1, isLong ? 1 : 0)
      if (kind === 'continuous' || (kind === 'blocking' && request.method === 'GET')) peer.longPolls.add(handler)
      handler.onSettled = () => {
        release()
        peer.longPolls.delete(handler)
      }
      // undici accepts async iterables as bodies, but its types do not say so.
      connections.pool.dispatch(request as Dispatcher.DispatchOptions, handler)
      this.#scheduleCheck()
    } catch (error) {
      handler.fail(error instanceof Error ? error : new Error(String(error)))
    }
    return handler
  }

  /** Reports a request timeout, so the address is pinged soon if other requests are pending. */
  reportTimeout(address: string): void {
    const peer = this.#peers.get(address)
    if (peer !== undefined) peer.lastContactAt = Number.NEGATIVE_INFINITY
  }

  /** The addresses at which blocking queries or continuous requests are waiting. */
  longPollAddresses(): readonly string[] {
    return [...this.#peers].flatMap(([address, { longPolls }]) => (longPolls.size > 0 ? address : []))
  }

  /** Fails the blocking queries and continuous requests to an address, so that their callers repeat them elsewhere. */
  interruptLongPolls(address: string): void {
    for (const handler of [...(this.#peers.get(address)?.longPolls ?? [])])
      handler.interrupt(new MusterError('CLUSTER_GONE', `${address} is unreachable or cut off from the other servers`))
  }

  /** Destroys all connections to an address, failing in-flight requests. */
  drop(address: string): void {
    const peer = this.#peers.get(address)
    if (peer === undefined) return
    this.#peers.delete(address)
    destroy(poolsOf(peer), new MusterError('CLUSTER_GONE', `${address} stopped responding`))
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
    const reason = new MusterError('CLUSTER_CLOSED', 'the agent is closing')
    for (const peer of this.#peers.values()) destroy(poolsOf(peer), reason)
    this.#peers.clear()
  }

  /** Lets in-flight requests finish and sends later ones over new connections. */
  #drainPools(): void {
    for (const { lanes, draining } of this.#peers.values()) {
      for (const { pool } of lanes.values()) {
        draining.add(pool)
        void pool.close().then(() => draining.delete(pool))
      }
      lanes.clear()
    }
  }

  #destroyDraining(): void {
    const reason = new MusterError('CLUSTER_KEY_GONE', 'the key of the connection was removed')
    for (const { draining } of this.#peers.values()) destroy(draining, reason)
  }

  #connections(pools: typeof HttpClient.Pool, peer: PeerConnections, address: string, lane: Lane): Connections {
    const known = peer.lanes.get(lane)
    if (known !== undefined) return known
    const opened = openPool(pools, address, lane, this.#connect)
    peer.lanes.set(lane, opened)
    return opened
  }

  /**
   * Loads undici on first use, since a single server never needs it. Retries after a failed load, such as when file
   * descriptors run out.
   */
  #loadUndici(): Promise<typeof HttpClient> {
    return (this.#undici ??= import('../../lib/http/http-client.js').catch((error: unknown) => {
      this.#undici = undefined
      throw error
    }))
  }

  #peer(address: string): PeerConnections {
    const known = this.#peers.get(address)
    if (known !== undefined) return known
    if (this.#peers.size >= max.addresses)
      throw new MusterError('CLUSTER_BUSY', `connections to ${max.addresses} addresses are open`)
    const peer: PeerConnections = {
      lanes: new Map(),
      draining: new Set(),
      borrowed: 0,
      inFlight: 0,
      lastContactAt: 0,
      lastUsedAt: 0,
      longRequests: 0,
      newestLongRequestAt: 0,
      pinging: false,
      longPolls: new Set(),
    }
    this.#peers.set(address, peer)
    return peer
  }

  #recordContact(address: string): void {
    const peer = this.#peers.get(address)
    if (peer !== undefined) peer.lastContactAt = this.#clock.monotonic()
  }

  #scheduleCheck(): void {
    if (this.#timer !== undefined || this.#closed) return
    this.#timer = this.#clock.after(1000, () => {
      this.#timer = undefined
      this.#checkPeers()
      if (this.#peers.size > 0) this.#scheduleCheck()
    })
  }

  #checkPeers(): void {
    const now = this.#clock.monotonic()
    for (const [address, peer] of this.#peers) {
      const allowedMs = peer.longRequests > 0 ? allowedSilence(now - peer.newestLongRequestAt) : silenceMs.max
      if (peer.inFlight > 0 && !peer.pinging && now - peer.lastContactAt >= allowedMs) void this.#ping(address, peer)
      if (peer.inFlight === 0 && now - peer.lastUsedAt >= timingMs.forget) this.drop(address)
    }
  }

  async #ping(address: string, peer: PeerConnections): Promise<void> {
    peer.pinging = true
    let timer: Timer | undefined
    try {
      const { pool } = this.#connections((await this.#loadUndici()).Pool, peer, address, 'short')
      await new Promise<void>((end, failed) => {
        timer = this.#clock.after(timingMs.ping, failed)
        const ping = { method: 'GET', path: pingPath, headers: [headers.protocol, protocolRange] }
        pool.dispatch(ping, new UndiciHandler({ data: ignore, end, failed }, ignore))
      })
      peer.lastContactAt = this.#clock.monotonic()
    } catch {
      if (this.#peers.get(address) === peer) this.drop(address)
    } finally {
      timer?.cancel()
      peer.pinging = false
    }
  }
}

const ignore = (): void => undefined

function openPool(Pool: typeof HttpClient.Pool, address: string, lane: Lane, connect: PoolConnector): Connections {
  const pool = new Pool(`http://${address}`, {
    connections: max.connections[lane],
    pipelining: 1,
    keepAliveTimeout: timingMs.idle,
    keepAliveMaxTimeout: timingMs.idle,
    headersTimeout: 0,
    bodyTimeout: 0,
    connect,
  })
  const connections: Connections = { pool, open: 0, inFlight: 0 }
  pool.on('connect', () => connections.open++)
  pool.on('disconnect', () => connections.open--)
  return connections
}

/**
 * Selects the lane to use. If the long lane has no idle connection, a long request borrows a short-lane one, which
 * heartbeats hold open, rather than wait for a new one.
 */
function laneFor({ lanes, borrowed }: PeerConnections, lane: Lane): Lane {
  const isReady = (one: Lane): boolean => {
    const { open, inFlight } = lanes.get(one) ?? { open: 0, inFlight: 0 }
    return open > inFlight
  }
  return lane === 'long' && borrowed < max.borrowed && !isReady('long') && isReady('short') ? 'short' : lane
}

/** Counts a request as in flight until the returned function is called. */
function trackInFlight(
  peer: PeerConnections,
  connections: Connections,
  borrowed: 0 | 1,
  longRequests: 0 | 1,
): () => void {
  peer.inFlight++
  peer.borrowed += borrowed
  peer.longRequests += longRequests
  connections.inFlight++
  return () => {
    peer.inFlight--
    peer.borrowed -= borrowed
    peer.longRequests -= longRequests
    connections.inFlight--
  }
}

const poolsOf = ({ lanes, draining }: PeerConnections): readonly Pool[] => [
  ...[...lanes.values()].map(({ pool }) => pool),
  ...draining,
]

function destroy(pools: Iterable<Pool>, reason: MusterError): void {
  // Ignore the result of `destroy`: each pending request is rejected on its own.
  for (const pool of pools) pool.destroy(reason).catch(ignore)
}

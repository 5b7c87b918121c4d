import type { Timer } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { errorCode, errorMessage } from '../../lib/errors.js'
import { jittered } from '../../lib/async/jittered.js'
import type { CoordinateEstimator } from '../coordinates/estimator.js'
import { fixedTimings } from '../timings.js'
import type { ServerInfo } from '../types.js'
import { pinnedWanAddress, wanAddress, wanName, type KnownServer, type KnownServers } from './known-servers.js'
import { methods } from './wan-messages.js'
import type { WanOptions } from './types.js'

export interface PingsDeps extends Pick<WanOptions, 'self' | 'client' | 'clock' | 'random' | 'log'> {
  /** A clone sends no pings, because they would replace its original's address. */
  readonly isClone: () => boolean
  readonly known: KnownServers
  /** Updates this server's network coordinate from round-trip times. */
  readonly estimator: CoordinateEstimator
  /** The ACL token sent with each ping. */
  readonly aclToken: () => string
  /** Called with the pinged server's description of itself. */
  readonly onFirstHandInfo: (info: ServerInfo) => void
  /** Called when a server responds that it is leaving. */
  readonly onLeft: (server: KnownServer) => void
}

/** How often due pings are sent, in milliseconds. */
const tickMs = 500
/** A failed ping is retried quickly, and this many in a row mark the server as failed. */
const missesToFail = 3
/** Above this many servers the ping interval grows, so that each server sends only a few pings a second. */
const scaleThreshold = 32
/** Idle connections are closed after a while, and a ping that has to reconnect is not a valid RTT sample. */
const warmConnectionMs = 20_000

/** Pings the servers of all federated datacenters periodically to check liveness and measure round-trip times. */
export class Pings {
  readonly #deps: PingsDeps
  readonly #inFlight = new Map<string, Promise<void>>()
  readonly #requested = new Set<KnownServer>()
  #closed = closingController()
  #timer: Timer | undefined

  constructor(deps: PingsDeps) {
    this.#deps = deps
  }

  start(): void {
    if (this.#closed.signal.aborted) this.#closed = closingController()
    this.#timer = this.#deps.clock.after(tickMs, () => {
      this.start()
      this.#tick()
    })
  }

  /** Pings a server immediately. Resolves when the ping succeeds or fails. */
  pingNow(server: KnownServer): Promise<void> {
    if (this.#deps.isClone()) return Promise.resolve()
    const { id } = server.info
    const pending =
      this.#inFlight.get(id)
      ?? this.#ping(server).finally(() => {
        this.#inFlight.delete(id)
      })
    this.#inFlight.set(id, pending)
    return pending
  }

  /** Pings a server at the next tick, even one that has left. Cheap enough to call for every request. */
  pingSoon(server: KnownServer): void {
    this.#requested.add(server)
  }

  /** Aborts all pings and waits for them to finish. */
  async close(): Promise<void> {
    this.#closed.abort()
    this.#timer?.cancel()
    await Promise.allSettled(this.#inFlight.values())
  }

  #tick(): void {
    const { clock, known } = this.#deps
    const now = clock.monotonic()
    for (const server of known.all())
      if (this.#requested.has(server) || (server.status !== 'left' && server.due <= now)) void this.pingNow(server)
    this.#requested.clear()
  }

  async #ping(server: KnownServer): Promise<void> {
    const { client, clock, onFirstHandInfo, known, onLeft, log, estimator, self, aclToken } = this.#deps
    const { info } = server
    const startedAt = clock.monotonic()
    const warm = server.lastContactAt !== undefined && startedAt - server.lastContactAt < warmConnectionMs
    try {
      const { self: responder, coordinate } = await methods.ping.call(
        client,
        pinnedWanAddress(info),
        { self: self() },
        { timeout: fixedTimings.wanPingTimeoutMs, signal: this.#closed.signal, token: aclToken() },
      )
      // The server's leave has overtaken its response.
      if (server.status === 'left' && server.since >= startedAt) return
      const now = clock.monotonic()
      onFirstHandInfo(responder)
      if (responder.id !== info.id) throw new Error(`the address now belongs to ${wanName(responder)}`)
      server.coordinate = coordinate ?? server.coordinate
      if (warm && coordinate !== undefined) estimator.observe(info.id, (now - startedAt) / 1000, coordinate)
      server.misses = 0
      server.lastContactAt = now
      server.due = now + this.#interval()
    } catch (error) {
      if (this.#closed.signal.aborted || server.status === 'left') return
      if (errorCode(error) === 'CLUSTER_LEAVING') {
        onLeft(server)
        return
      }
      server.misses++
      const failed = server.misses >= missesToFail
      server.due = clock.monotonic() + (failed ? this.#interval() : fixedTimings.wanPingRetryMs)
      if (!failed || server.status !== 'alive') return
      known.setStatus(server, 'failed', clock.monotonic())
      client.interrupt(pinnedWanAddress(info), true)
      log.warn('WAN server is not responding', {
        server: wanName(info),
        address: wanAddress(info),
        error: errorMessage(error),
      })
    }
  }

  #interval(): number {
    const { known, random } = this.#deps
    return jittered(fixedTimings.wanPingMs * Math.max(1, known.all().length / scaleThreshold), 0.1, random())
  }
}

import { afterInput } from '../../lib/async/after-input.js'
import type { Timer } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { shortestTimings } from '../timings.js'
import type { InFlightRequest, OutgoingRequest, ResponseListener } from './outgoing-request.js'
import { removedKeyGraceMs } from './peer-acceptor.js'
import { PeerHealth } from './peer-health.js'
import { Peer, type PeerDeps } from './peer.js'
import { oversizeError } from './protocol.js'

const maxAddresses = 4096
/** In ms: how often the peers are checked, and how long an unused one is retained. */
const timingMs = { check: 1000, forget: 120_000 }

export type PeersDeps = Pick<PeerDeps, 'clock' | 'secured' | 'guard'>

/** The agents that this one sends requests to, by address. Each is forgotten when it has been unused for a while. */
export class Peers {
  timings = shortestTimings
  readonly #deps: PeerDeps
  readonly #peers = new Map<string, Peer>()
  #timer: Timer | undefined
  #isClosed = false

  constructor(deps: PeersDeps) {
    const { clock, secured } = deps
    this.#deps = { ...deps, timings: () => this.timings, random: Math.random }
    secured?.identity.keyring?.onChange(change => {
      if (change !== 'install') this.reconnect()
      if (change === 'remove')
        clock.after(removedKeyGraceMs, () => {
          const reason = new MusterError('CLUSTER_KEY_GONE', 'the key of the connection was removed')
          for (const peer of this.#peers.values()) peer.closeRetired(reason)
        })
    })
  }

  /** Sends one request, which fails as not sent if it exceeds a limit. Never calls back synchronously. */
  send(address: string, request: OutgoingRequest, listener: ResponseListener): InFlightRequest {
    try {
      const error = oversizeError(request.path, request.headers)
      if (error !== undefined) throw error
      return this.#peer(address).send(request, listener)
    } catch (error) {
      queueMicrotask(() => {
        listener.failed(error as Error, false)
      })
      return { cancel: () => undefined, hasConnection: false }
    }
  }

  health(address: string): PeerHealth {
    return this.#peers.get(address)?.health ?? new PeerHealth(this.#deps.clock, this.#deps.timings)
  }

  longPollAddresses(): readonly string[] {
    return [...this.#peers].flatMap(([address, peer]) => (peer.hasLongPolls ? address : []))
  }

  interrupt(address: string, all: boolean): void {
    const reason = new MusterError('CLUSTER_GONE', `${address} is unreachable or cut off from the other servers`)
    this.#peers.get(address)?.interrupt(reason, all)
  }

  /** See {@link Peer.reconnect}. */
  reconnect(): void {
    for (const peer of this.#peers.values()) peer.reconnect()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    for (const peer of this.#peers.values()) peer.close(closingError())
    this.#peers.clear()
  }

  #peer(address: string): Peer {
    if (this.#isClosed) throw closingError()
    const known = this.#peers.get(address)
    if (known !== undefined) return known
    if (this.#peers.size >= maxAddresses)
      throw new MusterError('CLUSTER_BUSY', `connections to ${maxAddresses} addresses are open`)
    const peer = new Peer(address, this.#deps)
    this.#peers.set(address, peer)
    this.#scheduleCheck()
    return peer
  }

  #scheduleCheck(): void {
    this.#timer ??= afterInput(this.#deps.clock, timingMs.check, () => {
      for (const [address, peer] of this.#peers) {
        peer.check()
        if (peer.unusedMs >= timingMs.forget && this.#peers.delete(address)) peer.close(closingError())
      }
      this.#timer = undefined
      if (this.#peers.size > 0) this.#scheduleCheck()
    })
  }
}

const closingError = (): MusterError => new MusterError('CLUSTER_CLOSED', 'the agent is closing')

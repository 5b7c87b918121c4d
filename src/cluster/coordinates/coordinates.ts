import type { CoordinateUpdate } from '../../catalog/index.js'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { readCoordinate, rawRoundTrip, type Coordinate } from '../../model/catalog/coordinate.js'
import { errorMessage } from '../../lib/errors.js'
import { jittered } from '../../lib/async/jittered.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { RpcMethod, type RpcClient, type RpcServer } from '../rpc/index.js'
import { hostPort } from '../../lib/net/host-port.js'
import { anything } from '../../lib/json/decoders.js'
import { openToAgents } from '../rpc-requirements.js'
import type { Member } from '../types.js'
import { Neighbors } from './neighbors.js'
import { CoordinateEstimator } from './estimator.js'

/*
 * Network coordinates as in Consul: an agent pings a few members, estimates its Vivaldi coordinate from the round-trip
 * times, and reports it to a server.
 */

/** A distance in seconds that is too small to affect sorting by proximity. */
const noiseFloor = 50e-6

/**
 * Whether a coordinate differs from the last reported one by more than measurement noise: 2% of its magnitude, and at
 * least 50 µs.
 */
export function exceedsNoise(reported: Coordinate, current: Coordinate): boolean {
  const distance =
    rawRoundTrip(reported, current)
    - reported.height
    - current.height
    + Math.abs(reported.height - current.height)
    + Math.abs(reported.adjustment - current.adjustment)
  const magnitude = Math.hypot(...reported.vec) + reported.height
  return distance > Math.max(noiseFloor, magnitude / 50) || Math.abs(reported.error - current.error) > 0.05
}

export interface CoordinatesOptions {
  /** False with `disable_coordinates`. The agent still responds to pings, but without a coordinate. */
  readonly enabled: boolean
  /** This agent's node ID and name. */
  readonly id: string
  readonly node: string
  /** The members that may be measured. May include this agent. */
  readonly members: () => readonly Member[]
  readonly datacenterSize: () => number
  readonly server: RpcServer
  readonly client: Pick<RpcClient, 'call'>
  /** Sends this agent's coordinate to a server. On a server, adds it to the local batch. */
  readonly send: (update: CoordinateUpdate) => Promise<void>
  readonly clock: Clock
  /** Returns a value in [0, 1). */
  readonly random: () => number
  readonly log: Logger
}

/** The RPC whose round trip is measured. It returns the callee's coordinate, or null if it has none. */
const pingMethod = new RpcMethod('coordinate/ping', anything, value => readCoordinate(value) ?? null)

/**
 * Times are in ms. The first `firstMeasures` measurements use the interval `first`, so that a new agent has a
 * coordinate within a minute.
 */
const measureTiming = { first: 1000, firstMeasures: 30, usual: 5000, timeout: 3000 }
/** Above this many members, measurements become less frequent. */
const largeClusterSize = 128
/** As in Consul, the whole cluster sends this many coordinates per second, and each agent at most one every 15 s. */
const report = { perSecond: 64, minMs: 15_000, maxMs: 600_000 }

/**
 * Maintains this agent's network coordinate within its datacenter. It responds to pings immediately, but measures only
 * after {@link Coordinates.start}.
 */
export class Coordinates {
  readonly #options: CoordinatesOptions
  readonly #estimator: CoordinateEstimator
  readonly #neighbors: Neighbors<Member>
  readonly #closed = closingController()
  #timers: { measure?: Timer; report?: Timer } = {}
  #measurements = 0
  /** Member count at the last measurement. Cached because listing members is slow while thousands are joining. */
  #memberCount = 1
  #sent: { readonly coordinate: Coordinate; readonly at: number } | undefined

  constructor(options: CoordinatesOptions) {
    const { random, server } = options
    this.#options = options
    this.#estimator = new CoordinateEstimator(random)
    this.#neighbors = new Neighbors({
      maxNeighbors: 8,
      roundsPerRotation: 40,
      random,
      onRemoved: id => {
        this.#estimator.forget(id)
      },
    })
    // No permission is needed: anyone who can reach this agent can already measure the round trip.
    pingMethod.handle(server, { ...openToAgents, bodyLimit: 1024 }, () => this.local ?? null)
  }

  /** Undefined if coordinates are disabled. */
  get local(): Coordinate | undefined {
    return this.#options.enabled ? this.#estimator.coordinate : undefined
  }

  start(): void {
    if (!this.#options.enabled) return
    this.#scheduleMeasurement()
    this.#scheduleReport()
  }

  close(): void {
    this.#closed.abort()
    this.#timers.measure?.cancel()
    this.#timers.report?.cancel()
  }

  #scheduleMeasurement(): void {
    if (this.#closed.signal.aborted) return
    const { clock, random } = this.#options
    const usual = measureTiming.usual * Math.max(1, 1 + Math.log2(Math.max(1, this.#memberCount) / largeClusterSize))
    const delay = this.#measurements < measureTiming.firstMeasures ? measureTiming.first : usual
    this.#timers.measure = clock.after(jittered(delay, 0.25, random()), () => {
      void this.#measure().finally(() => {
        this.#scheduleMeasurement()
      })
    })
  }

  async #measure(): Promise<void> {
    const { client, clock, id, log, members, datacenterSize } = this.#options
    this.#memberCount = datacenterSize()
    const peer = this.#neighbors.next(members().filter(one => one.id !== id && one.status === 'alive' && one.port > 0))
    if (peer === undefined) return
    // Failures count too: an agent that cannot reach its peers must not try every second forever.
    this.#measurements++
    const ping = () =>
      pingMethod.call(client, hostPort(peer.address, peer.port), undefined, {
        timeout: measureTiming.timeout,
        signal: this.#closed.signal,
      })
    try {
      // The first ping opens the connection, so it does not count as a measurement.
      await ping()
      const before = clock.monotonic()
      const other = await ping()
      const elapsedMs = clock.monotonic() - before
      if (other !== null) this.#estimator.observe(peer.id, elapsedMs / 1000, other)
    } catch (error) {
      log.debug('failed to measure round-trip time', { peer: peer.name, error: errorMessage(error) })
    }
  }

  #scheduleReport(): void {
    if (this.#closed.signal.aborted) return
    const { clock, datacenterSize, random } = this.#options
    const interval = Math.max(report.minMs, (datacenterSize() / report.perSecond) * 1000)
    this.#timers.report = clock.after(interval * (1 + random()), () => {
      void this.#report().finally(() => {
        this.#scheduleReport()
      })
    })
  }

  async #report(): Promise<void> {
    const { clock, log, node, send } = this.#options
    const { coordinate } = this.#estimator
    const now = clock.monotonic()
    if (
      this.#sent !== undefined
      && now - this.#sent.at < report.maxMs
      && !exceedsNoise(this.#sent.coordinate, coordinate)
    )
      return
    try {
      await send({ node, coordinate })
      this.#sent = { coordinate, at: now }
    } catch (error) {
      log.debug('failed to send the coordinate to a server', { error: errorMessage(error) })
    }
  }
}

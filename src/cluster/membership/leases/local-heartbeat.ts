import type { Clock } from '../../../lib/async/clock.js'
import { closingController } from '../../../lib/async/closing-controller.js'
import type { Duration } from '../../../lib/time/duration.js'
import { MusterError, errorMessage } from '../../../lib/errors.js'
import type { Logger } from '../../../lib/telemetry/index.js'
import { pause } from '../../../lib/async/pause.js'
import { joinFailureOf, type JoinFailure } from '../../join-failure.js'
import { heartbeatJitter, shortestTimings, timings } from '../../timings.js'
import { isIdConflict } from '../../clone-error.js'

export interface LocalHeartbeatDeps {
  /** Renews this server's lease in the store and resolves with its TTL. */
  readonly beat: () => Promise<Duration>
  readonly clock: Clock
  readonly random: () => number
  readonly log: Logger
}

const isOutage = (error: unknown): boolean => error instanceof MusterError && error.code.startsWith('STORE_')

/** Sends a server's own heartbeats. If the server stops, its lease expires like any member's. */
export class LocalHeartbeat {
  readonly #deps: LocalHeartbeatDeps
  #closed = closingController()
  #running: Promise<void> = Promise.resolve()
  #lastError = ''
  #rejection: JoinFailure | undefined
  #acceptedUntil = -Infinity
  #conflict: MusterError | undefined

  constructor(deps: LocalHeartbeatDeps) {
    this.#deps = deps
  }

  /** The last rejection for a node ID that another agent has, until a heartbeat succeeds. */
  get conflict(): MusterError | undefined {
    return this.#conflict
  }

  /** Whether a heartbeat has succeeded within the lifetime of a liveness marker. */
  get isAccepted(): boolean {
    return this.#deps.clock.monotonic() < this.#acceptedUntil
  }

  /** Why the cluster rejected the last heartbeat, such as for a name that is taken. An outage is no rejection. */
  get rejection(): JoinFailure | undefined {
    return this.#rejection
  }

  /** Also resumes after `close`. */
  start(): void {
    this.#closed = closingController()
    this.#running = this.#run()
  }

  /** Resolves once no heartbeat is in flight. */
  async close(): Promise<void> {
    this.#closed.abort()
    await this.#running
  }

  async #run(): Promise<void> {
    const { clock, random } = this.#deps
    const { signal } = this.#closed
    while (!signal.aborted) {
      const wait = await this.#beat()
      await pause(clock, wait * (1 - random() * heartbeatJitter), signal)
    }
  }

  /** Sends one heartbeat and resolves with the milliseconds until the next. */
  async #beat(): Promise<number> {
    try {
      const ttl = await this.#deps.beat()
      this.#lastError = ''
      this.#rejection = undefined
      this.#conflict = undefined
      this.#acceptedUntil = this.#deps.clock.monotonic() + timings(ttl).markerMs
      return timings(ttl).heartbeatMs
    } catch (error) {
      if (isIdConflict(error)) this.#conflict = error
      if (!isOutage(error)) this.#rejection = joinFailureOf(error)
      this.#logFailure(error)
      return shortestTimings.renewalMs
    }
  }

  /** Logs a repeated error only once. A missing leader is logged elsewhere. */
  #logFailure(error: unknown): void {
    const message = errorMessage(error)
    if (message === this.#lastError || this.#closed.signal.aborted) return
    this.#lastError = message
    const hint = error instanceof MusterError && error.hint !== undefined ? { hint: error.hint } : {}
    this.#deps.log[isOutage(error) ? 'debug' : 'error']('failed to register this server as a member; retrying', {
      error: message,
      ...hint,
    })
  }
}

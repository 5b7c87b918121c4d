import type { Clock, Timer } from '../../lib/async/clock.js'
import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import { jittered } from '../../lib/async/jittered.js'
import { LightSignal } from '../../lib/async/light-signal.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { heartbeatJitter, shortestTimings } from '../timings.js'
import { isCloneError, isIdConflict } from '../clone-error.js'
import { memberMethods, type Heartbeat, type HeartbeatResponse } from '../membership/types.js'
import { readServer } from '../server-messages.js'
import { MessageReader } from '../rpc/index.js'
import type { MemberCounts } from '../types.js'
import type { ServerPool } from './server-pool.js'

const tokensHint =
  'check acl.tokens.agent, or create this agent\'s token file with "muster acl agent-tokens -node=NAME"'

/** A changed report is sent at the earliest this share of the heartbeat interval after the previous heartbeat. */
const reportShare = 0.1
/** During an outage, only this many of the latest revisions are retained for the change log. */
const maxNewRevisions = 16

export interface HeartbeatSenderOptions {
  readonly pool: ServerPool
  readonly message: () => Heartbeat
  readonly clock: Clock
  /** Returns a number in [0, 1). */
  readonly random: () => number
  readonly log: Logger
  /** Called for each response. `reconnected` is true for the first one and after a failure. */
  readonly onResponse: (response: HeartbeatResponse, reconnected: boolean) => void
  /** Called after each failure with the milliseconds for which heartbeats have been failing. */
  readonly onFailure: (failingMs: number, error: unknown) => void
}

/**
 * Sends a client agent's periodic heartbeats to a server, which renew the lease that makes it count as alive. The first
 * one also makes this agent a member and registers its node in the catalog.
 */
export class HeartbeatSender {
  readonly #options: HeartbeatSenderOptions
  /** The wait for the next heartbeat. */
  #timer: Timer | undefined
  #consecutiveFailures = 0
  #failingSince = 0
  #lastFailure: HeartbeatSender['failure']
  #conflict: MusterError | undefined
  #responseCount = 0
  #lastResponseAt: number | undefined
  readonly #failureLog: DeduplicatingLog
  #membersRevision = 0
  #stopped = false
  readonly #abort = new AbortController()
  #isQueued = false
  /** Whether the report has changed since the last heartbeat was sent. */
  #hasNewReport = false
  #newRevisions: readonly object[] = []
  /** Times are monotonic. */
  #earliestReportAt = 0
  #dueAt = Infinity
  #pendingBeat: Promise<void> = Promise.resolve()

  constructor(options: HeartbeatSenderOptions) {
    this.#options = options
    this.#failureLog = new DeduplicatingLog(options.log, options.clock)
  }

  /** Wall-clock time of the last response in ms, or undefined if there was none since startup. */
  get lastResponseAt(): number | undefined {
    return this.#lastResponseAt
  }

  /** Why the last heartbeat failed; undefined if it did not. */
  get failure():
    | {
        readonly reason: string
        readonly hint: string | undefined
        readonly isDenied: boolean
        readonly isNameTaken: boolean
      }
    | undefined {
    return this.#consecutiveFailures === 0 ? undefined : this.#lastFailure
  }

  /** The last rejection for a node ID that another agent has, until a heartbeat succeeds. */
  get conflict(): MusterError | undefined {
    return this.#conflict
  }

  /** Whether the last heartbeat succeeded. */
  get connected(): boolean {
    return this.#responseCount > 0 && this.#consecutiveFailures === 0
  }

  /**
   * Sends the first heartbeat and schedules the next. Resolves when it has succeeded or failed.
   * @throws MusterError a server's rejection of this agent (its name belongs to another)
   */
  async start(): Promise<void> {
    const failed = await this.#beat()
    if (failed instanceof MusterError && isPermanentRejection(failed)) throw failed
  }

  /** Skips the retry delay. Call it after learning of a server. */
  sendSoon(): void {
    if (this.connected || this.#stopped) return
    this.#schedule(0)
  }

  /**
   * Sends an early heartbeat after losing a server or the connection to it, which the server may have used to track
   * this agent's liveness. Jittered, because a server that exits affects thousands of agents. While heartbeats fail,
   * their retry delay applies instead.
   */
  sendAfterDisconnect(): void {
    const { pool, random } = this.#options
    const spreadMs = Math.min(pool.timings.recheckMs, shortestTimings.markerMs / 2)
    if (this.connected) this.#schedule(random() * spreadMs)
  }

  /** Sends an early heartbeat because its report has changed. While heartbeats fail, their retry delay applies. */
  reportSoon(newRevisions: readonly object[] = []): void {
    this.#newRevisions = [...this.#newRevisions, ...newRevisions].slice(-maxNewRevisions)
    this.#hasNewReport = true
    const { clock, pool } = this.#options
    const now = clock.monotonic()
    const at = Math.max(now, this.#earliestReportAt)
    // While a heartbeat is in flight, its due time has passed, and its response schedules the next one.
    if (this.connected && !pool.expectsDelay && at < this.#dueAt) this.#schedule(at - now)
  }

  /**
   * Sends a heartbeat immediately unless connected, for a caller that waits for this agent to become a member. Resolves
   * when it has succeeded or failed.
   */
  async sendNow(): Promise<void> {
    if (this.connected || this.#stopped) return
    this.#timer?.cancel()
    await (this.#pendingBeat = this.#pendingBeat.then(async () => {
      if (!this.connected && !this.#stopped) await this.#beat()
    }))
  }

  /** Stops heartbeats. Waits briefly for the one in flight, and then cancels it. */
  async stop(): Promise<void> {
    this.#stopped = true
    this.#timer?.cancel()
    await waitAtMost(this.#options.clock, shortestTimings.heartbeatTimeoutMs, this.#pendingBeat)
    this.#abort.abort()
    await this.#pendingBeat
  }

  /** Stops heartbeats, and cancels the one in flight without waiting for it. */
  cancel(): void {
    this.#stopped = true
    this.#abort.abort()
  }

  /** Sends one heartbeat and schedules the next. Resolves to the error, or to undefined on success. */
  async #beat(): Promise<unknown> {
    const { pool, message, onResponse, clock, random } = this.#options
    if (this.#consecutiveFailures === 0) this.#failingSince = clock.monotonic()
    let failure: unknown
    try {
      const newRevisions = this.#newRevisions
      this.#hasNewReport = false
      const beat = {
        ...message(),
        ...(newRevisions.length > 0 && { newRevisions }),
        ...(isCloneError(this.#conflict) && { isClone: true }),
      }
      const response = await heartbeat(pool, beat, this.#membersRevision, this.#abort.signal)
      const reconnected = this.#consecutiveFailures > 0 || this.#responseCount === 0
      this.#consecutiveFailures = 0
      this.#conflict = undefined
      this.#responseCount++
      this.#lastResponseAt = clock.now()
      this.#failureLog.reset()
      this.#membersRevision = response.membersRevision
      pool.replace(response.servers, response.ttl)
      if (!this.#stopped) onResponse(response, reconnected)
      // The server sets the time until the next heartbeat (`dueIn`), or else only the average interval (`every`).
      this.#schedule(Math.max(100, response.dueIn ?? jittered(response.every, heartbeatJitter, random())))
      this.#onReported(newRevisions, response.every)
    } catch (error) {
      failure = error
      if (!this.#abort.signal.aborted) this.#handleFailure(error)
    }
    return failure
  }

  #onReported(revisions: readonly object[], intervalMs: number): void {
    this.#newRevisions = this.#newRevisions.filter(one => !revisions.includes(one))
    this.#earliestReportAt = this.#options.clock.monotonic() + intervalMs * reportShare
    if (this.#hasNewReport) this.reportSoon()
  }

  #handleFailure(error: unknown): void {
    const { pool, onFailure, clock } = this.#options
    this.#consecutiveFailures++
    if (isIdConflict(error)) this.#conflict = error
    const text = errorMessage(error)
    const { status, hint: errorHint } = error instanceof MusterError ? error : {}
    const isDenied = status === 403
    // The hint of an ACL denial names the rule that the agent token lacks.
    const hint = isDenied ? [errorHint, tokensHint].filter(Boolean).join('; ') : errorHint
    this.#lastFailure = { reason: text, hint, isDenied, isNameTaken: errorCode(error) === 'CLUSTER_NAME_TAKEN' }
    this.#failureLog.log('warn', 'no server accepted the heartbeat of this agent', text, {
      error: text,
      ...(hint !== undefined && { hint }),
    })
    if (this.#stopped) return
    onFailure(clock.monotonic() - this.#failingSince, error)
    const canceled = new LightSignal()
    this.#timer?.cancel()
    this.#timer = {
      cancel: () => {
        canceled.abort()
      },
    }
    void pool.selector.backOff(this.#consecutiveFailures + 1, canceled, { isUrgent: true }).then(() => {
      if (!canceled.aborted) this.#schedule(0)
    })
  }

  #schedule(ms: number): void {
    this.#timer?.cancel()
    if (this.#stopped) return
    this.#dueAt = this.#options.clock.monotonic() + ms
    this.#timer = this.#options.clock.after(ms, () => {
      if (this.#isQueued) return
      this.#isQueued = true
      this.#pendingBeat = this.#pendingBeat.then(async () => {
        this.#isQueued = false
        if (!this.#stopped) await this.#beat()
      })
    })
  }
}

/**
 * Sends one heartbeat, which creates or renews the agent's membership. Rejects if a server rejects the agent or none is
 * reachable.
 */
export async function heartbeat(
  pool: ServerPool,
  message: Heartbeat,
  membersRevision = 0,
  signal?: AbortSignal,
): Promise<HeartbeatResponse> {
  // Repeating the heartbeat would only add to the work that delays it.
  const timeout = pool.expectsDelay ? pool.timings.leaseMs : pool.timings.heartbeatTimeoutMs
  return readHeartbeatResponse(
    await pool.call(
      memberMethods.heartbeat,
      { ...message, members: membersRevision },
      { timeout, mayRetry: true, ...(signal && { signal }) },
    ),
  )
}

/**
 * Whether a server rejected the agent permanently. Other errors may be transient, including ACL errors: a running agent
 * can be given a token. A clone keeps running as well, to take a new ID or to report why it cannot.
 */
export function isPermanentRejection(error: MusterError): boolean {
  const { status, code } = error
  return (
    status >= 400
    && status < 500
    && code !== 'CLUSTER_UNKNOWN_METHOD'
    && !code.startsWith('ACL_')
    && !isCloneError(error)
  )
}

/** @throws MusterError CLUSTER_MESSAGE */
function readHeartbeatResponse(body: unknown): HeartbeatResponse {
  const response = new MessageReader(body, 'a heartbeat response')
  return {
    ttl: response.number('ttl'),
    every: response.number('every'),
    ...(response.has('dueIn') && { dueIn: response.number('dueIn') }),
    servers: response.list('servers', 64, readServer),
    datacenters: response.list('datacenters', 1024, String),
    membersRevision: response.number('membersRevision'),
    ...(response.has('memberCounts') && { memberCounts: readCounts(response.object('memberCounts')) }),
    leader: response.optionalText('leader') ?? '',
    peers: response.list('peers', 64, String),
  }
}

const readCounts = (counts: MessageReader): MemberCounts => ({
  members: counts.number('members'),
  failed: counts.number('failed'),
  left: counts.number('left'),
})

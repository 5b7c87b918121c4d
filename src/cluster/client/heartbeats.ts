import type { Clock, Timer } from '../../lib/async/clock.js'
import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import { LightSignal } from '../../lib/async/light-signal.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { shortestTimings } from '../timings.js'
import { isCloneError, isIdConflict } from '../clone-error.js'
import { memberMethods, type Heartbeat, type HeartbeatResponse } from '../membership/membership-messages.js'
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

interface HeartbeatFailure {
  readonly reason: string
  readonly hint: string | undefined
  readonly isDenied: boolean
  readonly isNameTaken: boolean
}

/** The outcome of the last heartbeat. */
type Contact =
  | { readonly kind: 'none' }
  | { readonly kind: 'connected' }
  | {
      readonly kind: 'failing'
      readonly count: number
      readonly failure: HeartbeatFailure
      /** The last of these failures that was a rejection for a node ID that another agent has. */
      readonly conflict: MusterError | undefined
    }

/** What triggers the next heartbeat. Times are monotonic. */
type Trigger =
  /** The outcome of the heartbeat that is queued or in flight will set a timer. */
  | { readonly kind: 'outcome' }
  | { readonly kind: 'timer'; readonly dueAt: number; readonly timer: Timer }
  /** The selector's backoff, which ends early when a server becomes current. */
  | { readonly kind: 'backoff'; readonly canceled: LightSignal }
  | { readonly kind: 'stopped' }

/**
 * Sends a client agent's periodic heartbeats to a server, which renew the lease that makes it count as alive. The first
 * one also makes this agent a member and registers its node in the catalog.
 *
 * If the server stops responding, the heartbeat times out or cannot connect, and the pool repeats it on the servers
 * that are responsive. If no server accepts it, the contact becomes `failing`: the sender logs a warning, calls
 * `onFailure` and backs off. It retries until a heartbeat succeeds or it is stopped. When a connection closes between
 * two heartbeats, `ClientMembership` calls `sendAfterDisconnect`, so that the next one is sent early.
 */
export class HeartbeatSender {
  readonly #options: HeartbeatSenderOptions
  readonly #failureLog: DeduplicatingLog
  readonly #abort = new AbortController()
  #contact: Contact = { kind: 'none' }
  #trigger: Trigger = { kind: 'outcome' }
  /** Sends the heartbeats one at a time. The first heartbeat bypasses it, so that it cannot delay a join. */
  #queue: Promise<void> = Promise.resolve()
  /** Whether a heartbeat is due and waits for the previous one. No second heartbeat is queued behind it. */
  #isQueued = false
  /** When the last heartbeat was sent that was not a retry. An outage counts from that time. */
  #firstAttemptAt = 0
  #lastResponse: { readonly at: number; readonly membersRevision: number } | undefined
  /** Whether the report has changed since the last heartbeat was sent. */
  #hasNewReport = false
  #newRevisions: readonly object[] = []
  #earliestReportAt = 0

  constructor(options: HeartbeatSenderOptions) {
    this.#options = options
    this.#failureLog = new DeduplicatingLog(options.log, options.clock)
  }

  /** Wall-clock time of the last response in ms, or undefined if there was none since startup. */
  get lastResponseAt(): number | undefined {
    return this.#lastResponse?.at
  }

  /** Why the last heartbeat failed; undefined if it did not. */
  get failure(): HeartbeatFailure | undefined {
    return this.#contact.kind === 'failing' ? this.#contact.failure : undefined
  }

  /** The last rejection for a node ID that another agent has, until a heartbeat succeeds. */
  get conflict(): MusterError | undefined {
    return this.#contact.kind === 'failing' ? this.#contact.conflict : undefined
  }

  /** Whether the last heartbeat succeeded. */
  get connected(): boolean {
    return this.#contact.kind === 'connected'
  }

  /**
   * Sends the first heartbeat and schedules the next. Resolves when it has succeeded or failed.
   * @throws MusterError a server's rejection of this agent (its name belongs to another)
   */
  async start(): Promise<void> {
    const failed = await this.#send()
    if (failed instanceof MusterError && isPermanentRejection(failed)) throw failed
  }

  /** Skips the retry delay. Call it after learning of a server. */
  sendSoon(): void {
    if (!this.connected) this.#schedule(0)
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
    const isSooner = this.#trigger.kind === 'timer' && at < this.#trigger.dueAt
    if (this.connected && !pool.expectsDelay && isSooner) this.#schedule(at - now)
  }

  /**
   * Sends a heartbeat immediately unless connected, for a caller that waits for this agent to become a member. Resolves
   * when it has succeeded or failed.
   */
  async sendNow(): Promise<void> {
    if (this.connected || this.#isStopped) return
    this.#replaceTrigger({ kind: 'outcome' })
    this.#queue = this.#queue.then(async () => {
      if (!this.connected && !this.#isStopped) await this.#send()
    })
    await this.#queue
  }

  /** Stops heartbeats. Waits briefly for the queue, and then cancels the heartbeat in flight. */
  async stop(): Promise<void> {
    this.#replaceTrigger({ kind: 'stopped' })
    await waitAtMost(this.#options.clock, shortestTimings.heartbeatTimeoutMs, this.#queue)
    this.#abort.abort()
    await this.#queue
  }

  /** Stops heartbeats, and cancels the one in flight without waiting for it. */
  cancel(): void {
    this.#replaceTrigger({ kind: 'stopped' })
    this.#abort.abort()
  }

  get #isStopped(): boolean {
    return this.#trigger.kind === 'stopped'
  }

  /** Sends one heartbeat and schedules the next. Resolves to the error, or to undefined on success. */
  async #send(): Promise<unknown> {
    const { pool, message, clock } = this.#options
    const newRevisions = this.#newRevisions
    if (this.#contact.kind !== 'failing') this.#firstAttemptAt = clock.monotonic()
    this.#hasNewReport = false
    try {
      const beat = {
        ...message(),
        ...(newRevisions.length > 0 && { newRevisions }),
        ...(isCloneError(this.conflict) && { isClone: true }),
      }
      const response = await heartbeat(pool, beat, this.#lastResponse?.membersRevision, this.#abort.signal)
      this.#onAccepted(response)
      this.#onReported(newRevisions, response.every)
      return undefined
    } catch (error) {
      if (!this.#abort.signal.aborted) this.#onFailed(error)
      return error
    }
  }

  #onAccepted(response: HeartbeatResponse): void {
    const { pool, onResponse, clock } = this.#options
    const reconnected = !this.connected
    this.#contact = { kind: 'connected' }
    this.#lastResponse = { at: clock.now(), membersRevision: response.membersRevision }
    this.#failureLog.reset()
    pool.replace(response.servers, response.ttl)
    if (!this.#isStopped) onResponse(response, reconnected)
    this.#schedule(Math.max(100, response.dueIn))
  }

  #onReported(revisions: readonly object[], intervalMs: number): void {
    this.#newRevisions = this.#newRevisions.filter(revision => !revisions.includes(revision))
    this.#earliestReportAt = this.#options.clock.monotonic() + intervalMs * reportShare
    if (this.#hasNewReport) this.reportSoon()
  }

  #onFailed(error: unknown): void {
    const { onFailure, clock } = this.#options
    const failure = describeFailure(error)
    const count = this.#contact.kind === 'failing' ? this.#contact.count + 1 : 1
    const conflict = isIdConflict(error) ? error : this.conflict
    this.#contact = { kind: 'failing', count, failure, conflict }
    const { reason, hint } = failure
    this.#failureLog.log('warn', 'no server accepted the heartbeat of this agent', reason, {
      error: reason,
      ...(hint !== undefined && { hint }),
    })
    if (this.#isStopped) return
    onFailure(clock.monotonic() - this.#firstAttemptAt, error)
    this.#backOff(count + 1)
  }

  #backOff(step: number): void {
    if (this.#isStopped) return
    const canceled = new LightSignal()
    this.#replaceTrigger({ kind: 'backoff', canceled })
    void this.#options.pool.selector.backOff(step, canceled, { isUrgent: true }).then(() => {
      if (!canceled.aborted) this.#schedule(0)
    })
  }

  #schedule(ms: number): void {
    const { clock } = this.#options
    if (this.#isStopped) return
    const timer = clock.after(ms, () => {
      this.#trigger = { kind: 'outcome' }
      this.#enqueue()
    })
    this.#replaceTrigger({ kind: 'timer', dueAt: clock.monotonic() + ms, timer })
  }

  #enqueue(): void {
    if (this.#isQueued) return
    this.#isQueued = true
    this.#queue = this.#queue.then(async () => {
      this.#isQueued = false
      if (!this.#isStopped) await this.#send()
    })
  }

  #replaceTrigger(trigger: Trigger): void {
    const previous = this.#trigger
    this.#trigger = trigger
    if (previous.kind === 'timer') previous.timer.cancel()
    if (previous.kind === 'backoff') previous.canceled.abort()
  }
}

function describeFailure(error: unknown): HeartbeatFailure {
  const { status, hint: errorHint } = error instanceof MusterError ? error : {}
  const isDenied = status === 403
  // The hint of an ACL denial names the rule that the agent token lacks.
  const hint = isDenied ? [errorHint, tokensHint].filter(Boolean).join('; ') : errorHint
  return { reason: errorMessage(error), hint, isDenied, isNameTaken: errorCode(error) === 'CLUSTER_NAME_TAKEN' }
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
  // An overloaded server gets a whole lease to respond, because a repeated heartbeat would only add to its work.
  const timeout = pool.expectsDelay ? pool.timings.leaseMs : pool.timings.heartbeatTimeoutMs
  const request = { ...message, members: membersRevision }
  return memberMethods.heartbeat.callServer(pool, request, { timeout, mayRetry: true, ...(signal && { signal }) })
}

/**
 * Whether a server rejected the agent permanently. Other errors may be transient, including ACL errors: a running agent
 * can be given a token. A clone keeps running as well, to take a new ID or to report why it cannot.
 */
export function isPermanentRejection(error: MusterError): boolean {
  const { status, code } = error
  return status >= 400 && status < 500 && !code.startsWith('ACL_') && !isCloneError(error)
}

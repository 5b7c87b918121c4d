import type { Timer } from '../../../../lib/async/clock.js'
import { leaseLost, storeClosed } from '../../../errors.js'
import { revision, type Committed, type Transaction } from '../../../store.js'
import { transactionError } from '../../../validate-transaction.js'
import { AttemptBackoff, type Caller } from '../caller.js'
import { footprintOf, type Claims } from './claims.js'
import { encode } from './encode.js'
import {
  isEndpointFault,
  isLeaseGone,
  isNoSpace,
  isTooLarge,
  isTooManyOperations,
  isSafeToRetry,
  isUncertain,
  noLeader,
  noSpace,
  noSpaceHint,
  refused,
  uncertain,
} from '../protocol/failures.js'
import type { Fence } from './fence.js'
import type { Feed } from '../watch-feed.js'
import { BatchDelay } from './batch-delay.js'
import type { Keyspace } from '../keyspace.js'
import { Limits } from './limits.js'
import { leaseOf, hasPut, type CommitBatch, type PendingCommit } from './pending-commit.js'
import type { TxnResponse } from '../protocol/etcd-messages.js'
import { Queue } from './queue.js'
import type { FeedSync } from '../feed-sync.js'
import { detectLeaderChange } from '../leader-change-detector.js'
import { methods } from '../protocol/methods.js'

/** Maximum batches in flight, so one can be in transit while another is being written. */
const maxInFlight = 3

/** Minimum time that must remain for an attempt, in milliseconds. */
const minAttemptMs = 20

/** Maximum time that the next batch waits for watchers to see the previous one, in milliseconds. */
const maxWatchWaitMs = 5

/**
 * How long to wait for a batch's response after raising the {@link Fence}. If the batch was applied just before, its
 * response may arrive after that of the fence.
 */
const fenceGraceMs = 50

const nothing = Buffer.alloc(0)

type Outcome = { readonly response: TxnResponse } | { readonly fault: unknown }

/**
 * Group commit: concurrent transactions share one etcd transaction, each nested with its own conditions. The next batch
 * accumulates while others are in flight. Transactions that were definitely not applied are retried within the hold
 * timeout, the time that a call may wait for a Raft leader.
 */
export class CommitBatcher {
  /** Whether etcd is rejecting puts because its database has reached its quota. */
  full = false
  readonly #caller: Caller
  readonly #keys: Keyspace
  readonly #feed: Feed
  readonly #settle: FeedSync
  readonly #fence: Fence
  readonly #limits: Limits
  readonly #queue = new Queue()
  readonly #batchDelay: BatchDelay
  readonly #inFlight = new Set<CommitBatch>()
  readonly #pauses = new AttemptBackoff()
  #scheduled = false
  #paused = false
  #closing = false
  /** Number of active requests to pause writes. */
  #brakes = 0
  #idle: (() => void)[] = []
  #arrived: (() => void)[] = []
  /** Applied batches that watchers have not seen yet. */
  #unseen = 0

  constructor(parts: { caller: Caller; keys: Keyspace; feed: Feed; settle: FeedSync; fence: Fence }) {
    this.#caller = parts.caller
    this.#keys = parts.keys
    this.#feed = parts.feed
    this.#settle = parts.settle
    this.#fence = parts.fence
    this.#limits = new Limits(parts.caller, parts.keys)
    this.#batchDelay = new BatchDelay(parts.caller.clock, () => {
      this.#wake()
    })
  }

  submit(transaction: Transaction): Promise<Committed> {
    return new Promise((resolve, reject) => {
      const fault = this.#closing ? storeClosed() : transactionError(transaction)
      if (fault !== undefined) {
        reject(fault)
        return
      }
      this.#queue.push({
        transaction,
        footprint: footprintOf(transaction),
        encoded: encode(transaction, this.#keys),
        since: this.#caller.clock.monotonic(),
        resolve,
        reject,
      })
      this.#batchDelay.came()
      this.#wake()
    })
  }

  /** Rejects new transactions and waits for the accepted ones to complete. */
  close(): Promise<void> {
    this.#closing = true
    this.#batchDelay.close()
    return new Promise(resolve => {
      this.#idle.push(resolve)
      this.#wake()
    })
  }

  /** Resolves once no write is in flight. New writes wait until the returned function is called. */
  async holdBack(): Promise<() => void> {
    this.#brakes++
    if (this.#inFlight.size + this.#unseen > 0)
      await new Promise<void>(resolve => {
        this.#arrived.push(resolve)
      })
    return () => {
      this.#brakes--
      this.#wake()
    }
  }

  #wake(): void {
    if (this.#scheduled || this.#paused) return
    this.#scheduled = true
    setImmediate(() => {
      this.#scheduled = false
      this.#dispatch()
    })
  }

  #dispatch(): void {
    while (this.#canSend()) {
      const group = this.#queue.take(this.#limits, this.#claims())
      if (group === undefined) break
      this.#inFlight.add(group)
      void this.#commitBatch(group)
        .catch((fault: unknown) => {
          rejectAll(group.members, refused(fault))
        })
        .finally(() => {
          this.#inFlight.delete(group)
          this.#wake()
        })
    }
    if (this.#inFlight.size + this.#unseen === 0) for (const arrived of this.#arrived.splice(0)) arrived()
    if (this.#inFlight.size > 0 || this.#unseen > 0 || this.#queue.length > 0) return
    for (const idle of this.#idle.splice(0)) idle()
  }

  #canSend(): boolean {
    if (this.#paused || this.#brakes > 0 || this.#queue.length === 0) return false
    return (
      this.#inFlight.size < maxInFlight && !this.#batchDelay.holds(this.#queue.length, this.#inFlightTransactions())
    )
  }

  #inFlightTransactions(): number {
    let count = 0
    for (const { members } of this.#inFlight) count += members.length
    return count
  }

  #claims(): Claims[] {
    return [...this.#inFlight].map(({ claims }) => claims)
  }

  async #commitBatch(group: CommitBatch): Promise<void> {
    const sent = { fence: this.#fence.version, reached: this.#feed.reached.revision }
    const endpoint = this.#caller.channel.endpoint
    const cameBack = this.#batchDelay.sent()
    const outcome = await this.#send(group)
    if ('response' in outcome) {
      cameBack(this.#queue.length + this.#inFlightTransactions())
      await this.#handleResponse(group, outcome.response)
      return
    }
    const { fault } = outcome
    if (isEndpointFault(fault)) this.#caller.channel.leave(endpoint)
    if (isSafeToRetry(fault)) await this.#requeue(group, fault)
    else if (isLeaseGone(fault)) this.#isolateLostLease(group)
    else if (isNoSpace(fault)) this.#rejectFull(group, fault)
    else if (isTooManyOperations(fault)) await this.#learnOperations(group, fault)
    else if (isTooLarge(fault)) this.#learnBytes(group, fault)
    else if (isUncertain(fault)) await this.#resolveUncertain(group, sent, fault)
    else rejectAll(group.members, refused(fault))
  }

  /**
   * Sends a batch. If the Raft leader changes meanwhile, raises the fence instead of waiting for a response that will
   * not come.
   */
  async #send({ members }: CommitBatch): Promise<Outcome> {
    const left = this.#timeLeft(members)
    // Do not send a batch that cannot complete in time: its outcome would be unknown.
    if (left < minAttemptMs) return { fault: new Error('no leader') }
    let cancel: (() => void) | undefined
    let release: (() => void) | undefined
    const version = this.#fence.version
    const call = this.#caller.channel
      .call(
        methods.txn,
        {
          compare: [this.#fence.condition()],
          success: members.map(({ encoded }) => ({ requestTxn: encoded.request })),
          // etcd checks its quota only for top-level puts in either branch, not for nested ones, so add a put to the
          // rarely taken failure branch.
          failure: members.some(hasPut) ? [{ requestPut: { key: this.#keys.note('beat'), value: nothing } }] : [],
        },
        {
          timeout: left,
          needsLeader: true,
          begun: abort => {
            cancel = abort
          },
        },
      )
      .then(
        (response): Outcome => ({ response }),
        (fault: unknown): Outcome => ({ fault }),
      )
    const suspected = new Promise<void>(resolve => {
      release = detectLeaderChange(this.#caller, this.#caller.term, resolve)
    })
    const first = await Promise.race([call, suspected])
    release?.()
    if (first !== undefined) return first
    const lost: Outcome = { fault: new Error('the leader changed') }
    try {
      while (this.#fence.version <= version) await this.#fence.raise()
      return await Promise.race([call, this.#caller.pause(fenceGraceMs).then(() => lost)])
    } catch (fault) {
      return { fault }
    } finally {
      cancel?.()
    }
  }

  async #handleResponse({ members }: CommitBatch, { header, succeeded, responses }: TxnResponse): Promise<void> {
    this.#caller.sawTerm(header.raftTerm)
    this.#pauses.reset()
    if (!succeeded) {
      // The fence stopped the batch, so it was not applied.
      await this.#fence.learn()
      this.#queue.putBack(members)
      return
    }
    const accepted = members.map((_, i) => responses[i]?.responseTxn?.succeeded === true)
    if (this.full && members.some((member, i) => accepted[i] === true && hasPut(member))) {
      this.full = false
      this.#caller.report({ kind: 'writable', message: 'etcd is accepting writes again' })
    }
    // Wait so that callers whose commits resolve can join the next batch, but do not delay it for a slow watch.
    let late: Timer | undefined
    await Promise.race([
      this.#resolveWhenVisible(members, accepted, header.revision),
      new Promise<void>(resolve => {
        late = this.#caller.clock.after(maxWatchWaitMs, resolve)
      }),
    ])
    late?.cancel()
  }

  /** Resolves the commits once watchers have seen the writes. The next batch may already be in flight. */
  async #resolveWhenVisible(
    members: readonly PendingCommit[],
    accepted: readonly boolean[],
    at: number,
  ): Promise<void> {
    this.#unseen++
    try {
      await this.#settle.until(at)
      // etcd's revision also counts writes to other prefixes; report one that watchers will reach.
      const seen = revision(Math.min(at, this.#feed.hub.revision))
      // Update this before resolving; otherwise a single caller that commits again immediately would be delayed.
      this.#batchDelay.answered(members.length, this.#queue.length)
      members.forEach(({ resolve }, i) => {
        resolve({ ok: accepted[i] === true, revision: seen })
      })
    } catch (fault) {
      rejectAll(members, uncertain(fault))
    } finally {
      this.#unseen--
      if (this.#closing || this.#arrived.length > 0) this.#wake()
    }
  }

  /** Requeues an unapplied batch at the front and pauses. Rejects transactions whose hold timeout has passed. */
  async #requeue(group: CommitBatch, fault: unknown): Promise<void> {
    this.#queue.putBack(group.members)
    this.#inFlight.delete(group)
    if (!this.#paused) {
      this.#paused = true
      await this.#caller.pause(this.#pauses.next())
      this.#paused = false
    }
    rejectAll(this.#queue.expire(this.#caller.clock.monotonic() - this.#caller.hold), noLeader(fault))
  }

  /** A lease in the batch no longer exists, but etcd does not report which one, so bisect. */
  #isolateLostLease({ members }: CommitBatch): void {
    const leased = members.filter(member => leaseOf(member) !== undefined)
    const only = leased.length === 1 ? leased[0] : undefined
    if (only === undefined) this.#queue.putBackHalved(leased)
    else only.reject(leaseLost(leaseOf(only) ?? ''))
    this.#queue.putBack(members.filter(member => !leased.includes(member)))
  }

  #rejectFull({ members }: CommitBatch, fault: unknown): void {
    if (!this.full)
      this.#caller.report({
        kind: 'full',
        message: 'etcd is rejecting writes: its database has reached its quota',
        hint: noSpaceHint,
      })
    this.full = true
    // A full etcd still accepts deletions.
    rejectAll(members.filter(hasPut), noSpace(fault))
    this.#queue.putBack(members.filter(member => !hasPut(member)))
  }

  async #learnOperations({ members, operations }: CommitBatch, fault: unknown): Promise<void> {
    if (operations > this.#limits.operations || members.length === 1) await this.#limits.learnOperations(operations)
    else await this.#limits.learnOperations(Math.min(operations, this.#limits.operations))
    const fits = ({ encoded }: PendingCommit): boolean => encoded.operations + 1 <= this.#limits.operations
    for (const member of members)
      if (!fits(member)) member.reject(this.#limits.tooManyOperations(member.encoded.operations, fault))
    this.#queue.putBack(members.filter(fits))
  }

  #learnBytes({ members, bytes }: CommitBatch, fault: unknown): void {
    const [only] = members
    if (members.length === 1 && only !== undefined) {
      only.reject(this.#limits.tooManyBytes(only.encoded.bytes, fault))
      return
    }
    this.#limits.learnBytes(bytes)
    this.#queue.putBackHalved(members)
  }

  /**
   * Handles a batch with an unknown outcome. Raising the fence prevents it from being applied later. Once the watch
   * feed reaches the fence, a transaction whose keys are unchanged since it was sent was not applied and is retried.
   * The others fail as uncertain.
   */
  async #resolveUncertain(
    { members }: CommitBatch,
    sent: { readonly fence: number; readonly reached: number },
    fault: unknown,
  ): Promise<void> {
    try {
      if (this.#timeLeft(members) <= 0) throw uncertain(fault)
      while (this.#fence.version <= sent.fence) await this.#fence.raise()
      await this.#settle.until(this.#fence.revision)
      const touched = members.filter(
        ({ transaction, footprint }) =>
          footprint.writes.some(key => this.#feed.changedAfter(key, sent.reached))
          || transaction.then.some(({ kind }) => kind === 'delete-range'),
      )
      rejectAll(touched, uncertain(fault))
      this.#queue.putBack(members.filter(member => !touched.includes(member)))
    } catch {
      rejectAll(members, uncertain(fault))
    }
  }

  /** Milliseconds until the latest hold timeout among these transactions. */
  #timeLeft(members: readonly PendingCommit[]): number {
    const newest = members.reduce((newest, { since }) => Math.max(newest, since), 0)
    return newest + this.#caller.hold - this.#caller.clock.monotonic()
  }
}

const rejectAll = (members: readonly PendingCommit[], reason: Error): void => {
  for (const { reject } of members) reject(reason)
}

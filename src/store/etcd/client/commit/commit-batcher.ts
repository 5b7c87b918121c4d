import { waitAtMost } from '../../../../lib/async/wait-at-most.js'
import { leaseLost, storeClosed } from '../../../errors.js'
import { revision, type Committed, type Transaction } from '../../../store.js'
import { transactionError } from '../../../validate-transaction.js'
import { AttemptBackoff, type EtcdClient } from '../etcd-client.js'
import { footprintOf, type BatchFootprint } from './footprint.js'
import { encodeTransaction } from './encode.js'
import {
  isEndpointError,
  isLeaseNotFound,
  isNoSpace,
  isTooLarge,
  isTooManyOperations,
  isSafeToRetry,
  isUncertain,
  noLeader,
  noSpace,
  noSpaceHint,
  toStoreError,
  uncertain,
} from '../protocol/errors.js'
import type { Fence } from './fence.js'
import type { WatchFeed } from '../watch-feed.js'
import { BatchDelay } from './batch-delay.js'
import type { Keyspace } from '../keyspace.js'
import { TransactionLimits } from './limits.js'
import { leaseOf, hasPut, type CommitBatch, type PendingCommit } from './pending-commit.js'
import type { TxnResponse } from '../protocol/etcd-messages.js'
import { CommitQueue } from './queue.js'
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

const emptyValue = Buffer.alloc(0)

type SendOutcome = { readonly response: TxnResponse } | { readonly error: unknown }

/**
 * Group commit: concurrent transactions share one etcd transaction, each nested with its own conditions. The next batch
 * accumulates while others are in flight. Transactions that were definitely not applied are retried within the hold
 * timeout, the time that a call may wait for a Raft leader.
 *
 * Every batch is conditional on the version of one etcd key, the {@link Fence}. Raising the fence (writing that key)
 * ensures that a batch whose response was lost cannot be applied later.
 */
export class CommitBatcher {
  /** Whether etcd is rejecting puts because its database has reached its quota. */
  isOverQuota = false
  readonly #client: EtcdClient
  readonly #keys: Keyspace
  /** The store's watch on etcd, which delivers committed changes to its watchers. */
  readonly #feed: WatchFeed
  /** Waits until that watch has delivered a revision. */
  readonly #feedSync: FeedSync
  readonly #fence: Fence
  readonly #limits: TransactionLimits
  readonly #queue = new CommitQueue()
  readonly #batchDelay: BatchDelay
  readonly #inFlight = new Set<CommitBatch>()
  readonly #backoff = new AttemptBackoff()
  #scheduled = false
  #isBackingOff = false
  #closing = false
  /** Number of active requests to pause writes. */
  #pauseRequests = 0
  #closeWaiters: (() => void)[] = []
  #drainWaiters: (() => void)[] = []
  /** The number of batches that etcd has applied but whose changes have not reached the store's watchers yet. */
  #batchesAwaitingWatch = 0

  constructor(deps: { client: EtcdClient; keys: Keyspace; feed: WatchFeed; feedSync: FeedSync; fence: Fence }) {
    this.#client = deps.client
    this.#keys = deps.keys
    this.#feed = deps.feed
    this.#feedSync = deps.feedSync
    this.#fence = deps.fence
    this.#limits = new TransactionLimits(deps.client, deps.keys)
    this.#batchDelay = new BatchDelay(deps.client.clock, () => {
      this.#scheduleDispatch()
    })
  }

  /** Queues a transaction for a batch. Resolves once etcd has evaluated it and the store's watchers have caught up. */
  submit(transaction: Transaction): Promise<Committed> {
    return new Promise((resolve, reject) => {
      const error = this.#closing ? storeClosed() : transactionError(transaction)
      if (error !== undefined) {
        reject(error)
        return
      }
      this.#queue.push({
        transaction,
        footprint: footprintOf(transaction),
        encoded: encodeTransaction(transaction, this.#keys),
        submittedAt: this.#client.clock.monotonic(),
        resolve,
        reject,
      })
      this.#batchDelay.onSubmit()
      this.#scheduleDispatch()
    })
  }

  /** Rejects new transactions and waits for the accepted ones to complete. */
  close(): Promise<void> {
    this.#closing = true
    this.#batchDelay.close()
    return new Promise(resolve => {
      this.#closeWaiters.push(resolve)
      this.#scheduleDispatch()
    })
  }

  /** Resolves once no write is in flight. New writes wait until the returned function is called. */
  async pauseWrites(): Promise<() => void> {
    this.#pauseRequests++
    if (this.#inFlight.size + this.#batchesAwaitingWatch > 0)
      await new Promise<void>(resolve => {
        this.#drainWaiters.push(resolve)
      })
    return () => {
      this.#pauseRequests--
      this.#scheduleDispatch()
    }
  }

  #scheduleDispatch(): void {
    if (this.#scheduled || this.#isBackingOff) return
    this.#scheduled = true
    setImmediate(() => {
      this.#scheduled = false
      this.#dispatch()
    })
  }

  #dispatch(): void {
    while (this.#canSend()) {
      const batch = this.#queue.takeBatch(this.#limits, this.#inFlightFootprints())
      if (batch === undefined) break
      this.#inFlight.add(batch)
      void this.#commitBatch(batch)
        .catch((error: unknown) => {
          rejectAll(batch.commits, toStoreError(error))
        })
        .finally(() => {
          this.#inFlight.delete(batch)
          this.#scheduleDispatch()
        })
    }
    if (this.#inFlight.size + this.#batchesAwaitingWatch === 0)
      for (const resolve of this.#drainWaiters.splice(0)) resolve()
    if (this.#inFlight.size > 0 || this.#batchesAwaitingWatch > 0 || this.#queue.length > 0) return
    for (const resolve of this.#closeWaiters.splice(0)) resolve()
  }

  #canSend(): boolean {
    if (this.#isBackingOff || this.#pauseRequests > 0 || this.#queue.length === 0) return false
    return (
      this.#inFlight.size < maxInFlight
      && !this.#batchDelay.shouldWait(this.#queue.length, this.#inFlightTransactions())
    )
  }

  #inFlightTransactions(): number {
    let count = 0
    for (const { commits } of this.#inFlight) count += commits.length
    return count
  }

  #inFlightFootprints(): BatchFootprint[] {
    return [...this.#inFlight].map(({ batchFootprint }) => batchFootprint)
  }

  async #commitBatch(batch: CommitBatch): Promise<void> {
    // The fence's version and the watchers' revision before sending, to determine later whether the batch was applied.
    const sent = { fence: this.#fence.version, published: this.#feed.published.revision }
    const endpoint = this.#client.channel.endpoint
    const outcome = await this.#send(batch)
    if ('response' in outcome) {
      await this.#handleResponse(batch, outcome.response)
      return
    }
    const { error } = outcome
    if (isEndpointError(error)) this.#client.channel.failOver(endpoint)
    if (isSafeToRetry(error)) await this.#requeue(batch, error)
    else if (isLeaseNotFound(error)) this.#isolateLostLease(batch)
    else if (isNoSpace(error)) this.#rejectOverQuota(batch, error)
    else if (isTooManyOperations(error)) await this.#handleTooManyOperations(batch, error)
    else if (isTooLarge(error)) this.#handleTooLarge(batch, error)
    else if (isUncertain(error)) await this.#resolveUncertain(batch, sent, error)
    else rejectAll(batch.commits, toStoreError(error))
  }

  /**
   * Sends a batch. If the Raft leader changes meanwhile, raises the fence instead of waiting for a response that will
   * not come.
   */
  async #send({ commits }: CommitBatch): Promise<SendOutcome> {
    const remainingMs = this.#timeLeft(commits)
    // Do not send a batch that cannot complete in time: its outcome would be unknown.
    if (remainingMs < minAttemptMs) return { error: new Error('no leader') }
    let cancel: (() => void) | undefined
    let stopDetector: (() => void) | undefined
    const version = this.#fence.version
    const call = this.#client.channel
      .call(
        methods.txn,
        {
          compare: [this.#fence.condition()],
          success: commits.map(({ encoded }) => ({ requestTxn: encoded.request })),
          // etcd checks its quota only for top-level puts in either branch, not for nested ones, so add a dummy put to
          // the rarely taken failure branch. 'beat' is a scratch key whose value is never read.
          failure: commits.some(hasPut)
            ? [{ requestPut: { key: this.#keys.internalKey('beat'), value: emptyValue } }]
            : [],
        },
        {
          timeout: remainingMs,
          needsLeader: true,
          onStart: abort => {
            cancel = abort
          },
        },
      )
      .then(
        (response): SendOutcome => ({ response }),
        (error: unknown): SendOutcome => ({ error }),
      )
    const leaderChanged = new Promise<void>(resolve => {
      stopDetector = detectLeaderChange(this.#client, this.#client.term, resolve)
    })
    const first = await Promise.race([call, leaderChanged])
    stopDetector?.()
    if (first !== undefined) return first
    const leaderLost: SendOutcome = { error: new Error('the leader changed') }
    try {
      while (this.#fence.version <= version) await this.#fence.raise()
      return await Promise.race([call, this.#client.pause(fenceGraceMs).then(() => leaderLost)])
    } catch (error) {
      return { error }
    } finally {
      cancel?.()
    }
  }

  async #handleResponse({ commits }: CommitBatch, { header, succeeded, responses }: TxnResponse): Promise<void> {
    this.#client.observeTerm(header.raftTerm)
    this.#backoff.reset()
    if (!succeeded) {
      // The fence stopped the batch, so it was not applied.
      await this.#fence.refresh()
      this.#queue.requeue(commits)
      return
    }
    const accepted = commits.map((_, i) => responses[i]?.responseTxn?.succeeded === true)
    if (this.isOverQuota && commits.some((commit, i) => accepted[i] === true && hasPut(commit))) {
      this.isOverQuota = false
      this.#client.report({ kind: 'writable', message: 'etcd is accepting writes again' })
    }
    // Wait so that callers whose commits resolve can join the next batch, but do not delay it for a slow watch.
    await waitAtMost(this.#client.clock, maxWatchWaitMs, this.#resolveWhenVisible(commits, accepted, header.revision))
  }

  /** Resolves the commits once watchers have seen the writes. The next batch may already be in flight. */
  async #resolveWhenVisible(
    commits: readonly PendingCommit[],
    accepted: readonly boolean[],
    at: number,
  ): Promise<void> {
    this.#batchesAwaitingWatch++
    try {
      await this.#feedSync.waitFor(at)
      // etcd's revision also counts writes to other prefixes; report one that watchers will reach.
      const visibleRevision = revision(Math.min(at, this.#feed.hub.revision))
      // Update this before resolving; otherwise a single caller that commits again immediately would be delayed.
      this.#batchDelay.onComplete(commits.length, this.#queue.length)
      commits.forEach(({ resolve }, i) => {
        resolve({ ok: accepted[i] === true, revision: visibleRevision })
      })
    } catch (error) {
      rejectAll(commits, uncertain(error))
    } finally {
      this.#batchesAwaitingWatch--
      if (this.#closing || this.#drainWaiters.length > 0) this.#scheduleDispatch()
    }
  }

  /** Requeues an unapplied batch at the front and pauses. Rejects transactions whose hold timeout has passed. */
  async #requeue(batch: CommitBatch, error: unknown): Promise<void> {
    this.#queue.requeue(batch.commits)
    this.#inFlight.delete(batch)
    if (!this.#isBackingOff) {
      this.#isBackingOff = true
      await this.#client.pause(this.#backoff.next())
      this.#isBackingOff = false
    }
    rejectAll(this.#queue.expire(this.#client.clock.monotonic() - this.#client.holdTimeoutMs), noLeader(error))
  }

  /** A lease in the batch no longer exists, but etcd does not report which one, so bisect. */
  #isolateLostLease({ commits }: CommitBatch): void {
    const leased = commits.filter(commit => leaseOf(commit) !== undefined)
    const only = leased.length === 1 ? leased[0] : undefined
    if (only === undefined) this.#queue.requeueSplit(leased)
    else only.reject(leaseLost(leaseOf(only) ?? ''))
    this.#queue.requeue(commits.filter(commit => !leased.includes(commit)))
  }

  #rejectOverQuota({ commits }: CommitBatch, error: unknown): void {
    if (!this.isOverQuota)
      this.#client.report({
        kind: 'full',
        message: 'etcd is rejecting writes: its database has reached its quota',
        hint: noSpaceHint,
      })
    this.isOverQuota = true
    // A full etcd still accepts deletions.
    rejectAll(commits.filter(hasPut), noSpace(error))
    this.#queue.requeue(commits.filter(commit => !hasPut(commit)))
  }

  async #handleTooManyOperations({ commits, operations }: CommitBatch, error: unknown): Promise<void> {
    await this.#limits.lowerOperationLimit(operations)
    const fits = ({ encoded }: PendingCommit): boolean => encoded.operations + 1 <= this.#limits.operations
    for (const commit of commits)
      if (!fits(commit)) commit.reject(this.#limits.tooManyOperationsError(commit.encoded.operations, error))
    this.#queue.requeue(commits.filter(fits))
  }

  #handleTooLarge({ commits, bytes }: CommitBatch, error: unknown): void {
    const [only] = commits
    if (commits.length === 1 && only !== undefined) {
      only.reject(this.#limits.tooManyBytesError(only.encoded.bytes, error))
      return
    }
    this.#limits.lowerByteLimit(bytes)
    this.#queue.requeueSplit(commits)
  }

  /**
   * Handles a batch with an unknown outcome. Raising the fence prevents it from being applied later. Once the watch
   * feed reaches the fence, a transaction whose keys are unchanged since it was sent was not applied and is retried.
   * The others fail as uncertain.
   */
  async #resolveUncertain(
    { commits }: CommitBatch,
    sent: { readonly fence: number; readonly published: number },
    error: unknown,
  ): Promise<void> {
    try {
      if (this.#timeLeft(commits) <= 0) throw uncertain(error)
      while (this.#fence.version <= sent.fence) await this.#fence.raise()
      await this.#feedSync.waitFor(this.#fence.revision)
      const maybeApplied = commits.filter(
        ({ transaction, footprint }) =>
          footprint.writes.some(key => this.#feed.changedAfter(key, sent.published))
          || transaction.then.some(({ kind }) => kind === 'delete-range'),
      )
      rejectAll(maybeApplied, uncertain(error))
      this.#queue.requeue(commits.filter(commit => !maybeApplied.includes(commit)))
    } catch {
      rejectAll(commits, uncertain(error))
    }
  }

  /** Milliseconds until the hold timeout of the newest of these transactions expires. */
  #timeLeft(commits: readonly PendingCommit[]): number {
    const newest = commits.reduce((newest, { submittedAt }) => Math.max(newest, submittedAt), 0)
    return newest + this.#client.holdTimeoutMs - this.#client.clock.monotonic()
  }
}

const rejectAll = (commits: readonly PendingCommit[], reason: Error): void => {
  for (const { reject } of commits) reject(reason)
}

import { changeRevision, WatchHub, type HistoryLimits } from '../../watch-hub.js'
import { revision, type Change, type Snapshot } from '../../store.js'
import { AttemptBackoff, type Caller } from './caller.js'
import type { Stream } from './channel.js'
import { detailsOf, isEndpointFault } from './protocol/failures.js'
import type { FormatGuard } from './format.js'
import type { Keyspace } from './keyspace.js'
import { load } from './load.js'
import { eventType, type WatchRequest, type WatchResponse } from './protocol/etcd-messages.js'
import { RevisionTracker } from './revision-tracker.js'
import type { ReadLease } from './read-lease/read-lease.js'
import { methods } from './protocol/methods.js'

/** etcd drops a progress request while the watch is catching up, so it is repeated. */
const progressRetryMs = 250
/** etcd serves a watch that starts in the past from a loop that runs every 100 ms. */
const catchUpMs = 200

/**
 * Why a watch stream ended: etcd compacted its history up to a revision, or an error occurred. `canceled`: etcd
 * rejected the watch.
 */
type StreamEnd = { readonly compacted: number } | { readonly fault: unknown; readonly canceled?: true }

/** Changes received together, complete up to `revision`. */
interface ReceivedChanges {
  readonly changes: readonly Change[]
  readonly revision: number
}

/**
 * An ordered, gapless feed of the changes under the prefix. Uses one etcd watch and resumes it after a failure. If the
 * history was compacted, reloads and emits the difference, for which it tracks every key's revision.
 */
export class Feed {
  readonly hub: WatchHub
  /** The revision that watchers have seen. */
  readonly reached: RevisionTracker
  /** The revision received from etcd. The read lease withholds the changes between `published` and this. */
  readonly received: RevisionTracker
  readonly #caller: Caller
  readonly #keys: Keyspace
  /** The last modified revision of each key. */
  readonly #index = new Map<string, number>()
  /** Milliseconds of silence before a progress request. After twice as long, the watch is restarted. */
  readonly #silence: number
  readonly #format: FormatGuard
  readonly #lease: ReadLease | undefined
  #stream: Stream<WatchRequest> | undefined
  #endStream: ((ended: StreamEnd) => void) | undefined
  #lastResponseAt = 0
  #startedAt = 0
  #fragments: WatchResponse['events'][] = []
  #withheld: ReceivedChanges[] = []
  #lost = false
  #progress: ((revision: number) => void)[] = []

  constructor(
    caller: Caller,
    keys: Keyspace,
    snapshot: Snapshot,
    options: {
      readonly history?: HistoryLimits | undefined
      readonly silence: number
      readonly format: FormatGuard
      /** Gates what watchers may see; absent means everything. */
      readonly lease?: ReadLease | undefined
    },
  ) {
    this.#caller = caller
    this.#keys = keys
    this.#silence = options.silence
    this.#format = options.format
    this.#lease = options.lease
    this.reached = new RevisionTracker(snapshot.revision)
    this.received = new RevisionTracker(snapshot.revision)
    this.hub = new WatchHub(
      snapshot.revision,
      async (after, at) => (await load(caller, keys, { after, at })).entries,
      options.history,
    )
    for (const { key, modified } of snapshot.entries) this.#index.set(key, modified)
    void this.#run()
  }

  /** Milliseconds for which changes may still be late because the watch has just started. */
  get catchingUp(): number {
    return Math.max(0, this.#startedAt + catchUpMs - this.#caller.clock.monotonic())
  }

  /** Whether the feed has seen a put or delete of the key after a revision. */
  changedAfter(key: string, after: number): boolean {
    const modified = this.#index.get(key)
    return modified === undefined ? (this.hub.deletedAt(key) ?? 0) > after : modified > after
  }

  /** Restarts a watch that may be stuck. */
  restart(): void {
    this.#endStream?.({ fault: new Error('it fell behind') })
  }

  /**
   * Requests the watch's current revision from etcd without writing. The result may be ahead of changes that are still
   * in flight.
   */
  progress(): Promise<number> {
    return new Promise(resolve => {
      this.#progress.push(resolve)
      const request = (): void => {
        if (this.#caller.closed || !this.#progress.includes(resolve)) return
        this.#stream?.write({ progressRequest: {} })
        this.#caller.clock.after(progressRetryMs, request)
      }
      request()
    })
  }

  close(): void {
    this.#endStream?.({ fault: undefined })
    this.reached.close()
    this.received.close()
    this.hub.close()
  }

  async #run(): Promise<void> {
    const pauses = new AttemptBackoff()
    while (!this.#caller.closed) {
      const endpoint = this.#caller.channel.endpoint
      const before = this.received.revision
      const ended = await this.#watch()
      if (this.#caller.closed) return
      try {
        if ('compacted' in ended) await this.#reload(ended.compacted)
        else {
          this.#reportLoss(ended.fault)
          if (isEndpointFault(ended.fault)) this.#caller.channel.leave(endpoint)
          // For an outdated token, etcd 3.4 cancels a watch with "permission denied". A read renews the token.
          if (ended.canceled)
            await this.#caller.ask(methods.range, { key: this.#keys.note('barrier'), countOnly: true })
        }
      } catch (fault) {
        this.#reportLoss(fault)
      }
      if (this.received.revision > before) pauses.reset()
      await this.#caller.pause(pauses.next())
    }
  }

  /** Watches from the last received revision until the stream ends. */
  async #watch(): Promise<StreamEnd> {
    const ended = new Promise<StreamEnd>(resolve => {
      this.#endStream = resolve
    })
    this.#fragments = []
    this.#startedAt = this.#lastResponseAt = this.#caller.clock.monotonic()
    try {
      const stream = await this.#caller.channel.stream(
        methods.watch,
        {
          data: response => {
            this.#onResponse(response)
          },
          end: fault => {
            this.#endStream?.({ fault: fault ?? new Error('etcd closed it') })
          },
        },
        { timeout: this.#silence },
      )
      this.#stream = stream
      stream.write({
        createRequest: {
          ...this.#keys.all,
          // Not the next revision: if that was compacted, etcd before 3.4.36 accepts the watch and omits its deletes.
          // etcd also ignores progress requests of a watch that starts in the future (since 3.5.22).
          startRevision: this.received.revision,
          progressNotify: true,
          fragment: true,
        },
      })
      const watchdog = this.#startWatchdog(stream)
      const result = await ended
      watchdog.cancel()
      stream.close()
      return result
    } catch (fault) {
      return { fault }
    } finally {
      this.#stream = undefined
      this.#endStream = undefined
    }
  }

  #startWatchdog(stream: Stream<WatchRequest>): { cancel(): void } {
    let timer = this.#caller.clock.after(this.#silence / 2, () => {
      look()
    })
    const look = (): void => {
      const silent = this.#caller.clock.monotonic() - this.#lastResponseAt
      if (silent >= 2 * this.#silence) {
        this.#endStream?.({ fault: new Error(`no response for ${silent} ms`) })
        return
      }
      if (silent >= this.#silence) stream.write({ progressRequest: {} })
      timer = this.#caller.clock.after(this.#silence / 2, look)
    }
    return {
      cancel: () => {
        timer.cancel()
      },
    }
  }

  #onResponse(response: WatchResponse): void {
    this.#lastResponseAt = this.#caller.clock.monotonic()
    this.#caller.sawTerm(response.header.raftTerm)
    if (response.canceled) {
      this.#endStream?.(
        response.compactRevision > 0
          ? { compacted: response.compactRevision }
          : { fault: new Error(response.cancelReason), canceled: true },
      )
      return
    }
    if (response.watchId < 0) {
      for (const resolve of this.#progress.splice(0)) resolve(response.header.revision)
      return
    }
    if (this.#lost) {
      this.#lost = false
      this.#caller.report({ kind: 'resumed', message: 'resumed watching the store for changes' })
    }
    if (response.created) return
    if (response.fragment) {
      this.#fragments.push(response.events)
      return
    }
    const events =
      this.#fragments.length === 0 ? response.events : [...this.#fragments.splice(0), response.events].flat()
    const last = events.at(-1)
    // A response without events is a progress notification: the watch has delivered everything up to this revision.
    if (last === undefined) this.#arrive({ changes: [], revision: response.header.revision })
    else
      this.#arrive({
        changes: events.map(event => this.#change(event)).filter(change => change !== undefined),
        revision: last.kv.modRevision,
      })
  }

  #change({ type, kv }: WatchResponse['events'][number]): Change | undefined {
    // Every stream starts by repeating the last revision that was received.
    if (kv.modRevision <= this.received.revision) return undefined
    const key = this.#keys.read(kv.key)
    if (key === undefined) {
      if (type !== eventType.delete) this.#format.observe(kv.key, kv.value)
      if (this.#lease?.isRecord(kv.key) === true)
        this.#lease.observe(type === eventType.delete ? undefined : kv.value, kv.modRevision)
      return undefined
    }
    return type === eventType.delete
      ? { kind: 'delete', key, revision: revision(kv.modRevision) }
      : { kind: 'put', entry: this.#keys.entry(key, kv) }
  }

  /** Records that there are no more changes up to a revision. */
  advance(revision: number): void {
    this.#arrive({ changes: [], revision })
  }

  /** Queues received changes and publishes those that watchers may see. */
  #arrive(arrival: ReceivedChanges): void {
    this.received.advance(arrival.revision)
    this.#withheld.push(arrival)
    this.release()
  }

  /** Publishes withheld changes that have become visible. Entries without changes wait only for those before them. */
  release(): void {
    for (let next = this.#withheld[0]; next !== undefined; next = this.#withheld[0]) {
      if (next.changes.length > 0 && this.#lease?.allows(next.revision) === false) {
        this.#lease.wait(next.revision)
        return
      }
      this.#withheld.shift()
      this.#publish(next)
    }
  }

  #publish({ changes, revision: reached }: ReceivedChanges): void {
    for (const change of changes) {
      if (change.kind === 'put') this.#index.set(change.entry.key, change.entry.modified)
      else this.#index.delete(change.key)
    }
    const last = changes.at(-1)
    if (last !== undefined) this.hub.publish({ revision: changeRevision(last), changes })
    this.reached.advance(reached)
    this.#lease?.tell(this.reached.revision)
  }

  /** Catches up from the current state by emitting the keys written or deleted in the meantime. */
  async #reload(compacted: number): Promise<void> {
    this.#caller.report({
      kind: 'compacted',
      message: `etcd compacted its history to revision ${compacted} before it was read; reloading`,
    })
    const snapshot = await load(this.#caller, this.#keys)
    await this.#format.ensure()
    await this.#lease?.learn()
    // The reloaded snapshot includes the withheld changes.
    this.#withheld = []
    const standing = new Set<string>()
    const changes: Change[] = []
    for (const entry of snapshot.entries) {
      standing.add(entry.key)
      if (entry.modified > (this.#index.get(entry.key) ?? 0)) changes.push({ kind: 'put', entry })
    }
    changes.sort((a, b) => changeRevision(a) - changeRevision(b))
    for (const key of this.#index.keys())
      if (!standing.has(key)) changes.push({ kind: 'delete', key, revision: snapshot.revision })
    this.#arrive({ changes, revision: snapshot.revision })
  }

  #reportLoss(fault: unknown): void {
    if (this.#lost) return
    this.#lost = true
    this.#caller.report({
      kind: 'lost',
      message: `lost the watch on the store; retrying: ${detailsOf(fault)}`,
    })
  }
}

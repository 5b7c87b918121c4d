import { MusterError } from '../../../lib/errors.js'
import { AttemptBackoff, type EtcdClient, type RetryOptions } from './etcd-client.js'
import type { EtcdStream } from './channel.js'
import { detailsOf, isEndpointError } from './protocol/errors.js'
import type { Keyspace } from './keyspace.js'
import type { WatchEvent, WatchRequest, WatchResponse } from './protocol/etcd-messages.js'
import { methods } from './protocol/methods.js'

/** etcd drops a progress request while the watch is catching up, so it is repeated. */
const progressRetryMs = 250
/** etcd serves a watch that starts in the past from a loop that runs every 100 ms. */
const catchUpMs = 200

/**
 * Why a watch stream ended: etcd compacted its history up to a revision, or an error occurred. `canceled`: etcd
 * rejected the watch.
 */
type StreamEnd = { readonly compacted: number } | { readonly error: unknown; readonly canceled?: true }

/**
 * All events after the revision `after`, up to `revision`. Older events may be repeated. A subscriber that has not seen
 * `after` has missed events, because etcd has compacted them.
 */
export interface WatchBatch {
  readonly after: number
  readonly revision: number
  readonly events: readonly WatchEvent[]
}

/** Returns the revision of the cluster, or with `needsLeader: false` that of the connected member. */
export async function currentRevision(client: EtcdClient, keys: Keyspace, retry: RetryOptions = {}): Promise<number> {
  // This key is never written. It is read only for the revision in the response header.
  const request = { key: keys.internalKey('barrier'), countOnly: true, serializable: retry.needsLeader === false }
  const { header } = await client.call(methods.range, request, retry)
  client.observeTerm(header.raftTerm)
  return header.revision
}

/** The store's one watch on etcd. It resumes after a failure, and runs until the client is closed. */
export class EtcdWatch {
  readonly #client: EtcdClient
  readonly #keys: Keyspace
  /** Milliseconds of silence before a progress request. After twice as long, the watch is restarted. */
  readonly #silenceTimeoutMs: number
  readonly #subscribers = new Set<(batch: WatchBatch) => void>()
  /** The revision of the last batch. */
  #revision: number
  #stream: EtcdStream<WatchRequest> | undefined
  #endStream: ((ended: StreamEnd) => void) | undefined
  #lastResponseAt = 0
  #startedAt = 0
  #fragments: WatchResponse['events'][] = []
  #isWatchLost = false
  /** Whether the next stream starts at etcd's current revision, which no compaction can overtake. */
  #isHistoryLost = false
  #progressWaiters: ((revision: number) => void)[] = []
  #pendingMarker: Promise<number> | undefined

  constructor(client: EtcdClient, keys: Keyspace, after: number, silenceTimeoutMs: number) {
    this.#client = client
    this.#keys = keys
    this.#revision = after
    this.#silenceTimeoutMs = silenceTimeoutMs
    void this.#run()
  }

  /** Milliseconds for which changes may still be late because the watch has just started. */
  get catchUpRemainingMs(): number {
    return Math.max(0, this.#startedAt + catchUpMs - this.#client.clock.monotonic())
  }

  /** Returns the function that unsubscribes. */
  subscribe(onBatch: (batch: WatchBatch) => void): () => void {
    this.#subscribers.add(onBatch)
    return () => this.#subscribers.delete(onBatch)
  }

  /** Restarts a watch that may be stuck. */
  restart(): void {
    this.#endStream?.({ error: new Error('it fell behind') })
  }

  /**
   * Makes the watch reach etcd's current revision with an empty put to the scratch key 'beat', whose event arrives
   * after all earlier ones. Resolves to its revision. Concurrent callers share one marker.
   */
  writeMarker(): Promise<number> {
    return (this.#pendingMarker ??= this.#writeMarker().finally(() => {
      this.#pendingMarker = undefined
    }))
  }

  close(): void {
    this.#endStream?.({ error: undefined })
  }

  async #writeMarker(): Promise<number> {
    try {
      const { header } = await this.#client.call(methods.txn, {
        compare: [],
        success: [{ requestPut: { key: this.#keys.internalKey('beat'), value: Buffer.alloc(0) } }],
      })
      return header.revision
    } catch (error) {
      if (!(error instanceof MusterError) || error.code !== 'STORE_FULL') throw error
      // etcd is full, so there are no new writes. Two progress requests in a row ensure that all earlier events have
      // arrived.
      await this.#requestProgress()
      const progressRevision = await this.#requestProgress()
      this.#deliver(this.#revision, progressRevision, [])
      return progressRevision
    }
  }

  /**
   * Requests the watch's current revision from etcd without writing. The result may be ahead of changes that are still
   * in flight.
   */
  #requestProgress(): Promise<number> {
    return new Promise(resolve => {
      this.#progressWaiters.push(resolve)
      const request = (): void => {
        if (this.#client.closed || !this.#progressWaiters.includes(resolve)) return
        this.#stream?.write({ progressRequest: {} })
        this.#client.clock.after(progressRetryMs, request)
      }
      request()
    })
  }

  async #run(): Promise<void> {
    const backoff = new AttemptBackoff()
    while (!this.#client.closed) {
      const endpoint = this.#client.channel.endpoint
      const before = this.#revision
      const ended = await this.#watch()
      if (this.#client.closed) return
      try {
        if ('compacted' in ended) this.#skipHistory(ended.compacted)
        else {
          this.reportLoss(ended.error)
          if (isEndpointError(ended.error)) this.#client.channel.failOver(endpoint)
          // For an outdated token, etcd 3.4 cancels a watch with "permission denied". A read renews the token.
          if (ended.canceled) await currentRevision(this.#client, this.#keys)
        }
      } catch (error) {
        this.reportLoss(error)
      }
      if (this.#revision > before) backoff.reset()
      await this.#client.pause(backoff.next())
    }
  }

  /** The subscribers find the gap, and load what they have missed. */
  #skipHistory(compacted: number): void {
    this.#isHistoryLost = true
    this.#client.report({
      kind: 'watch-compacted',
      message: `etcd compacted its history to revision ${compacted} before it was read; reloading`,
    })
  }

  /** Watches from the last received revision until the stream ends. */
  async #watch(): Promise<StreamEnd> {
    const ended = new Promise<StreamEnd>(resolve => {
      this.#endStream = resolve
    })
    this.#fragments = []
    this.#startedAt = this.#lastResponseAt = this.#client.clock.monotonic()
    try {
      const stream = await this.#client.channel.stream(
        methods.watch,
        {
          data: response => {
            this.#onResponse(response)
          },
          end: error => {
            this.#endStream?.({ error: error ?? new Error('etcd closed it') })
          },
        },
        { timeout: this.#silenceTimeoutMs },
      )
      this.#stream = stream
      stream.write({
        createRequest: {
          ...this.#keys.all,
          // Not the next revision: if that was compacted, etcd before 3.4.36 accepts the watch and omits its deletes.
          // etcd also ignores progress requests of a watch that starts in the future (since 3.5.22).
          startRevision: this.#isHistoryLost ? 0 : this.#revision,
          progressNotify: true,
          fragment: true,
        },
      })
      const watchdog = this.#startWatchdog(stream)
      const result = await ended
      watchdog.cancel()
      stream.close()
      return result
    } catch (error) {
      return { error }
    } finally {
      this.#stream = undefined
      this.#endStream = undefined
    }
  }

  #startWatchdog(stream: EtcdStream<WatchRequest>): { cancel(): void } {
    let timer = this.#client.clock.after(this.#silenceTimeoutMs / 2, () => {
      checkSilence()
    })
    const checkSilence = (): void => {
      const silentMs = this.#client.clock.monotonic() - this.#lastResponseAt
      if (silentMs >= 2 * this.#silenceTimeoutMs) {
        this.#endStream?.({ error: new Error(`no response for ${silentMs} ms`) })
        return
      }
      if (silentMs >= this.#silenceTimeoutMs) stream.write({ progressRequest: {} })
      timer = this.#client.clock.after(this.#silenceTimeoutMs / 2, checkSilence)
    }
    return {
      cancel: () => {
        timer.cancel()
      },
    }
  }

  #onResponse(response: WatchResponse): void {
    this.#lastResponseAt = this.#client.clock.monotonic()
    this.#client.observeTerm(response.header.raftTerm)
    if (response.canceled) {
      this.#endStream?.(
        response.compactRevision > 0
          ? { compacted: response.compactRevision }
          : { error: new Error(response.cancelReason), canceled: true },
      )
      return
    }
    if (response.watchId < 0) {
      for (const resolve of this.#progressWaiters.splice(0)) resolve(response.header.revision)
      return
    }
    if (this.#isWatchLost) {
      this.#isWatchLost = false
      this.#client.report({ kind: 'watch-resumed', message: 'resumed watching the store for changes' })
    }
    if (response.created) {
      if (this.#isHistoryLost) this.#deliver(response.header.revision, response.header.revision, [])
      this.#isHistoryLost = false
      return
    }
    if (response.fragment) {
      this.#fragments.push(response.events)
      return
    }
    const events =
      this.#fragments.length === 0 ? response.events : [...this.#fragments.splice(0), response.events].flat()
    const last = events.at(-1)
    // A response without events is a progress notification: the watch has delivered everything up to this revision.
    this.#deliver(this.#revision, last?.kv.modRevision ?? response.header.revision, events)
  }

  #deliver(after: number, revision: number, events: readonly WatchEvent[]): void {
    this.#revision = Math.max(this.#revision, revision)
    const batch = { after, revision, events }
    for (const onBatch of this.#subscribers) onBatch(batch)
  }

  /** Reports only the first error until the watch works again. */
  reportLoss(error: unknown): void {
    if (this.#isWatchLost) return
    this.#isWatchLost = true
    this.#client.report({
      kind: 'watch-lost',
      message: `lost the watch on the store; retrying: ${detailsOf(error)}`,
    })
  }
}

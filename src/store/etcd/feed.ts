import { changeRevision, WatchHub } from '../watch-hub.js'
import type { HistoryLimits } from '../watch-hub.js'
import { revision } from '../store.js'
import type { Change, Snapshot } from '../store.js'
import { Pauses } from './caller.js'
import type { Caller } from './caller.js'
import type { Stream } from './channel.js'
import { detailsOf, isEndpointFault } from './failures.js'
import type { FormatGuard } from './format.js'
import type { Keyspace } from './keyspace.js'
import { load } from './load.js'
import { eventType } from './etcd-messages.js'
import type { WatchRequest, WatchResponse } from './etcd-messages.js'
import { Reached } from './reached.js'
import type { ReadLease } from './read-lease/read-lease.js'
import { methods } from './methods.js'

/** etcd drops a progress request while the watch is catching up, so it is repeated. */
const progressRetryMs = 250
/** etcd serves a watch that starts in the past from a loop that runs every 100 ms. */
const catchUpMs = 200

/** How a stream ended: what was compacted, or what went wrong. `canceled`: etcd rejected the watch. */
type Ended = { readonly compacted: number } | { readonly fault: unknown; readonly canceled?: true }

/** What came at once, up to a revision. */
interface Arrival {
  readonly changes: readonly Change[]
  readonly revision: number
}

/**
 * What happens under the prefix, in order and without a gap: one watch of etcd's, taken up again where it was after it
 * breaks, and a fresh load and its difference where history has been compacted away. Knows every key's revision for
 * that.
 */
export class Feed {
  readonly hub: WatchHub
  /** How far watchers are. */
  readonly reached: Reached
  /** How far the watch is; what is between the two is kept back. */
  readonly received: Reached
  readonly #caller: Caller
  readonly #keys: Keyspace
  /** When each key was last modified. */
  readonly #index = new Map<string, number>()
  /**
   * Milliseconds of silence after which etcd is asked for a sign of life; as many again without one, and the watch is
   * made again.
   */
  readonly #silence: number
  readonly #format: FormatGuard
  readonly #lease: ReadLease | undefined
  #stream: Stream<WatchRequest> | undefined
  #endStream: ((ended: Ended) => void) | undefined
  #heard = 0
  #startedAt = 0
  #pieces: WatchResponse['events'][] = []
  #keptBack: Arrival[] = []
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
      /** Says what watchers may see; not given: everything. */
      readonly lease?: ReadLease | undefined
    },
  ) {
    this.#caller = caller
    this.#keys = keys
    this.#silence = options.silence
    this.#format = options.format
    this.#lease = options.lease
    this.reached = new Reached(snapshot.revision)
    this.received = new Reached(snapshot.revision)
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

  /** Whether a key was put or deleted after a revision, as far as the feed has come. */
  changedAfter(key: string, after: number): boolean {
    const modified = this.#index.get(key)
    return modified === undefined ? (this.hub.deletedAt(key) ?? 0) > after : modified > after
  }

  /** Takes the watch up again, since it may be stuck. */
  restart(): void {
    this.#endStream?.({ fault: new Error('it fell behind') })
  }

  /**
   * Asks etcd how far the watch has come, without needing a write. The answer may run ahead of changes that are still
   * on their way.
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
    const pauses = new Pauses()
    while (!this.#caller.closed) {
      const endpoint = this.#caller.channel.endpoint
      const before = this.received.revision
      const ended = await this.#follow()
      if (this.#caller.closed) return
      try {
        if ('compacted' in ended) await this.#reload(ended.compacted)
        else {
          this.#noteLoss(ended.fault)
          if (isEndpointFault(ended.fault)) this.#caller.channel.leave(endpoint)
          // For an outdated token, etcd 3.4 cancels a watch with "permission denied". A read renews the token.
          if (ended.canceled)
            await this.#caller.ask(methods.range, { key: this.#keys.note('barrier'), countOnly: true })
        }
      } catch (fault) {
        this.#noteLoss(fault)
      }
      if (this.received.revision > before) pauses.reset()
      await this.#caller.pause(pauses.next())
    }
  }

  /** Watches from where it is until the stream ends. */
  async #follow(): Promise<Ended> {
    const ended = new Promise<Ended>(resolve => {
      this.#endStream = resolve
    })
    this.#pieces = []
    this.#startedAt = this.#heard = this.#caller.clock.monotonic()
    try {
      const stream = await this.#caller.channel.stream(
        methods.watch,
        {
          data: response => {
            this.#take(response)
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
      const watchdog = this.#guard(stream)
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

  #guard(stream: Stream<WatchRequest>): { cancel(): void } {
    let timer = this.#caller.clock.after(this.#silence / 2, () => {
      look()
    })
    const look = (): void => {
      const silent = this.#caller.clock.monotonic() - this.#heard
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

  #take(response: WatchResponse): void {
    this.#heard = this.#caller.clock.monotonic()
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
      this.#pieces.push(response.events)
      return
    }
    const events = this.#pieces.length === 0 ? response.events : [...this.#pieces.splice(0), response.events].flat()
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

  /** Notes that nothing is to come up to a revision. */
  advance(revision: number): void {
    this.#arrive({ changes: [], revision })
  }

  /** Shows watchers what came, as far as they may see it. */
  #arrive(arrival: Arrival): void {
    this.received.advance(arrival.revision)
    this.#keptBack.push(arrival)
    this.release()
  }

  /** Shows watchers what was kept back and may be seen by now. What changes nothing is only held to its place. */
  release(): void {
    for (let next = this.#keptBack[0]; next !== undefined; next = this.#keptBack[0]) {
      if (next.changes.length > 0 && this.#lease?.allows(next.revision) === false) {
        this.#lease.wait(next.revision)
        return
      }
      this.#keptBack.shift()
      this.#publish(next)
    }
  }

  #publish({ changes, revision: reached }: Arrival): void {
    for (const change of changes) {
      if (change.kind === 'put') this.#index.set(change.entry.key, change.entry.modified)
      else this.#index.delete(change.key)
    }
    const last = changes.at(-1)
    if (last !== undefined) this.hub.publish({ revision: changeRevision(last), changes })
    this.reached.advance(reached)
    this.#lease?.tell(this.reached.revision)
  }

  /** Catches up from the current state: reports keys written since, and keys that no longer exist. */
  async #reload(compacted: number): Promise<void> {
    this.#caller.report({
      kind: 'compacted',
      message: `etcd compacted its history to revision ${compacted} before it was read; reloading`,
    })
    const snapshot = await load(this.#caller, this.#keys)
    await this.#format.ensure()
    await this.#lease?.learn()
    // What waits is part of what was loaded.
    this.#keptBack = []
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

  #noteLoss(fault: unknown): void {
    if (this.#lost) return
    this.#lost = true
    this.#caller.report({
      kind: 'lost',
      message: `lost the watch on the store; retrying: ${detailsOf(fault)}`,
    })
  }
}

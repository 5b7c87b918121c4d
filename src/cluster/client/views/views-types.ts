import type { ExactKind, ViewedCatalog, ViewKind } from '../../../catalog/index.js'
import type { Clock } from '../../../lib/async/clock.js'
import type { RpcClient } from '../../rpc/index.js'
import type { Logger } from '../../../lib/telemetry/index.js'
import type { ServerSelector } from '../../server-selector.js'
import type { RateLimit } from '../../../lib/async/token-bucket.js'
import type { ViewUpdate } from './view-messages.js'
import type { ViewStore } from './view-store.js'

/*
 * The interface of the view cache.
 */

/** How long views from before a restart are served while no server responds, in ms. */
export const maxRestoredAgeMs = 86_400_000

/** A DNS view as it is written to disk, to be served after a restart. */
export type SavedView = Pick<ViewUpdate, 'kind' | 'name' | 'rows' | 'index'>

export interface ViewsOptions {
  readonly rpc: Pick<RpcClient, 'call' | 'stream' | 'health' | 'timings'>
  /** The servers to stream from: LAN addresses for this datacenter, WAN addresses for another. */
  readonly servers: Pick<ServerSelector, 'addresses' | 'hasCurrent' | 'isDown' | 'failed' | 'recheck' | 'backOff'>
  /** The datacenter to request views of, if it is not the servers' own. */
  readonly datacenter?: string
  /** Whether a busy server may defer a new stream. Calls between servers are never deferred. */
  readonly mayDefer?: boolean
  /** Returns the token for the views in {@link Views.store}; '' for anonymous. Called for each view request. */
  readonly token?: () => string
  /** Called when a server rejects that token. */
  readonly onDenied?: () => void
  readonly clock: Clock
  readonly log: Logger
  /** Returns the per-view rate limit for changes; none if omitted. Called when a stream opens. */
  readonly rateLimit?: () => RateLimit | undefined
  /** Maximum cached views. Defaults to 16,384. */
  readonly maxViews?: number
  /** Maximum cached views of whole entries, which use more memory. Defaults to 4,096. */
  readonly maxExactViews?: number
  /** Overrides the maximum size of the rows, for each of the two kinds of views. */
  readonly maxBytes?: number
}

/** A view of whole entries, with its own catalog. */
export interface ExactView {
  readonly catalog: ViewedCatalog
  /** See {@link Views.ready}. */
  readonly ready: true | Promise<boolean>
}

/**
 * Live views of the services and nodes that clients have recently queried. They retain their last contents while no
 * server is reachable.
 */
export interface Views {
  /** The entries of all DNS views. Call {@link Views.ready} for a view before reading its entries. */
  readonly store: ViewStore
  /**
   * Subscribes to a DNS view on first use, and marks it as used. Returns true if it can be read from `store` now.
   * Otherwise returns a promise that resolves to true when it can, or to false if it is not available in time.
   */
  ready(kind: ViewKind, name: string): true | Promise<boolean>
  /**
   * Returns a view of whole entries for an ACL fingerprint, requesting it if it is not cached. Each has its own
   * catalog, because views reflect different points in time.
   * Returns undefined if the read gets no view, and so must go to a server.
   * @param token any token with that fingerprint
   */
  exact(kind: ExactKind, name: string, fingerprint: string, token: string, isBlocking?: boolean): ExactView | undefined
  /** The catalogs of the cached exact views. */
  catalogs(): readonly ViewedCatalog[]
  /**
   * Milliseconds since the views were last known to be current: 0 while a current server streams them or there are
   * none, and Infinity if they have never been current.
   */
  age(): number
  /** Resolves to true once the views have all changes from before the call, or to false if no leader confirms that. */
  barrier(): Promise<boolean>
  /** Yields the views in {@link Views.store} that are not empty, the most recently used first. */
  save(): Iterable<SavedView>
  /** Adds views that were current `age` ms ago. They are served until a server replaces them. */
  restore(views: readonly SavedView[], age: number): void
  /** Call it after a change of cluster. Views with entries retain them for `ms`, and empty views are loaded again. */
  hold(ms: number): void
  /** The number of cached views, both DNS and exact. */
  readonly size: number
  /** Reopens the stream to apply a new rate limit or token. */
  reopen(): void
  close(): void
}

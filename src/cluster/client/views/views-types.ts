import type { ViewedCatalog } from '../../../catalog/index.js'
import type { Clock } from '../../../lib/async/clock.js'
import type { RpcClient } from '../../rpc/index.js'
import type { Logger } from '../../../lib/telemetry/index.js'
import type { ServerSelector } from '../../server-selector.js'
import type { RateLimit } from '../../../lib/async/token-bucket.js'
import type { ViewUpdate } from './view-messages.js'

/*
 * The options and results of the view cache.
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

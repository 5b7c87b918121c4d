import type { Subscription } from '../../../store.js'

/*
 * For a linearizable read, another server requests the holder's revision instead of querying a quorum. The other
 * servers also watch the holder's revision, and withhold each change from their own watchers until the holder has it.
 */

/** What a server offers its peers for the read lease. Revisions also count etcd writes outside the store's prefix. */
export interface ReadSource {
  /**
   * Returns this server's revision if it holds the read lease, or undefined. No change that any server acknowledged or
   * passed to its watchers before the call has a higher revision.
   */
  readRevision(): number | undefined
  /**
   * Calls `on` with the revision that this server's watchers have seen, immediately and on every increase, until
   * closed.
   */
  watch(on: (revision: number) => void): Subscription
}

/** The calls between servers that the read lease needs. */
export interface ReadPeers {
  /** This server's advertised address; '' if it has none yet. */
  address(): string
  /** Starts serving peers from `source`. */
  serve(source: ReadSource): void
  /** Calls {@link ReadSource.readRevision} on a peer. Rejects if it does not respond. */
  readRevision(address: string): Promise<number | undefined>
  /** Calls {@link ReadSource.watch} on a peer. Settles when the stream ends or `signal` is aborted. */
  watch(address: string, on: (revision: number) => void, signal: AbortSignal): Promise<void>
}

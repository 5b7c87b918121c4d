import type { Subscription } from '../../../store.js'

/*
 * The read lease lets one server serve linearizable reads from memory, without a quorum. The other servers request its
 * revision for their own reads, and watch that revision so that they expose no change before it does.
 */

/** The state that a server exposes to its peers for the read lease. Numbers are etcd-wide revisions. */
export interface ReadSource {
  /**
   * Returns this server's revision if it holds the read lease, or undefined. Nothing acknowledged or exposed before the
   * call is newer.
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

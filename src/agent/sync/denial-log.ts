import type { DeniedSyncEntry, SyncRequest } from '../../catalog/index.js'
import { grouped } from '../../lib/data/grouped.js'
import type { Logger } from '../../lib/telemetry/index.js'

/** Maximum entries listed in one log line. The rest are counted. */
const namedEntries = 20

export type SyncEntry = Pick<DeniedSyncEntry, 'kind' | 'id'>

/** The name of an entry in the log, such as `service web`. It also serves as a key. */
export const entryName = ({ kind, id }: SyncEntry): string => `${kind} ${id}`

/** The services and checks of a request, named by {@link entryName}. */
export const entryNames = ({ put, remove }: SyncRequest): readonly string[] => [
  ...[...put.services.map(({ id }) => id), ...remove.services].map(id => entryName({ kind: 'service', id })),
  ...[...put.checks.map(({ id }) => id), ...remove.checks].map(id => entryName({ kind: 'check', id })),
]

/**
 * Tracks local entries whose sync was denied by ACLs. Every full sync retries them, and each is logged only once per
 * reason.
 */
export class SyncDenials {
  readonly #log: Logger
  readonly #denied = new Map<string, DeniedSyncEntry>()

  constructor(log: Logger) {
    this.#log = log
  }

  get count(): number {
    return this.#denied.size
  }

  get all(): readonly DeniedSyncEntry[] {
    return [...this.#denied.values()]
  }

  /** Whether the last sync of an entry was denied. */
  has(entry: SyncEntry): boolean {
    return this.#denied.has(entryName(entry))
  }

  /** Returns the denied entries that a request does not try again. */
  notIn(request: SyncRequest): readonly DeniedSyncEntry[] {
    if (this.#denied.size === 0) return []
    const tried = new Set(entryNames(request))
    return this.all.filter(entry => !tried.has(entryName(entry)))
  }

  /**
   * Records the outcome of a write.
   * @param tried `all` after a full comparison, which has tried every entry that still differs
   */
  record(tried: SyncRequest | 'all', denials: readonly DeniedSyncEntry[]): void {
    if (denials.length === 0 && this.#denied.size === 0) return
    // The first reason for an entry is the cause: the node is denied to its own token before it is to any other.
    const first = [...grouped(denials, entryName).values()].flatMap(same => same.slice(0, 1))
    const changed = first.filter(one => this.#denied.get(entryName(one))?.reason !== one.reason)
    const names = tried === 'all' ? [...this.#denied.keys()] : entryNames(tried)
    const cleared = names.filter(entry => this.#denied.delete(entry))
    for (const one of first) this.#denied.set(entryName(one), one)
    for (const [reason, entries] of grouped(changed, one => one.reason))
      this.#log.warn('sync of local entries was denied by ACLs', { ...named(entries.map(entryName)), reason })
    const accepted = cleared.filter(entry => !this.#denied.has(entry))
    if (accepted.length > 0) this.#log.info('synced local entries that were previously denied', named(accepted))
  }
}

const named = (entries: readonly string[]) => ({
  entries: entries.slice(0, namedEntries),
  ...(entries.length > namedEntries && { more: entries.length - namedEntries }),
})

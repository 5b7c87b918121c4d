import { evictOldest } from '../../lib/data/evict-oldest.js'
import type { MissingPermission } from './missing-permission.js'

/** A denied permission and how often it was denied. */
export interface DenialRecord {
  readonly permission: MissingPermission
  readonly count: number
  /** Time of the last denial, in Unix milliseconds. */
  readonly last: number
}

export type DenialsByAccessor = ReadonlyMap<string, readonly DenialRecord[]>

/** Denials are used to debug recent failures, so an hour is enough. */
const retentionMs = 3_600_000
/** Limits on tokens and on denials per token, since anyone who can reach a port can cause denials. */
const maxTokens = 100
export const maxDenialsPerToken = 200
/** Longer names are not recorded: they indicate an attack rather than a mistake. */
export const maxNameLength = 1024

/** The denials of the last hour, with one entry per token and permission. Evicts the oldest entries when full. */
export class DenialHistory {
  readonly #byAccessor = new Map<string, Map<string, DenialRecord>>()
  readonly #now: () => number

  /** @param now returns Unix milliseconds */
  constructor(now: () => number) {
    this.#now = now
  }

  /** Records a denial, adding to the count for the same permission. */
  add(accessor: string, { permission, count, last }: DenialRecord): void {
    if ((permission.name ?? '').length > maxNameLength) return
    const permissions = this.#byAccessor.get(accessor) ?? new Map<string, DenialRecord>()
    const key = JSON.stringify([permission.resource, permission.access, permission.isPrefix, permission.name])
    const known = permissions.get(key)
    const knownLast = Math.min(known?.last ?? 0, this.#now())
    const sum = { permission, count: count + (known?.count ?? 0), last: Math.max(last, knownLast) }
    setAsNewest(permissions, key, sum, maxDenialsPerToken)
    setAsNewest(this.#byAccessor, accessor, permissions, maxTokens)
  }

  /** Returns the denials of the last hour, least recently updated first. */
  recent(): DenialsByAccessor {
    const now = this.#now()
    const recent = new Map<string, readonly DenialRecord[]>()
    for (const [accessor, permissions] of this.#byAccessor) {
      // A denial is in the future if the clock was set back.
      for (const [key, { last }] of permissions) if (Math.abs(now - last) > retentionMs) permissions.delete(key)
      if (permissions.size === 0) this.#byAccessor.delete(accessor)
      else recent.set(accessor, [...permissions.values()])
    }
    return recent
  }
}

/** Merges the denials from several agents, summing the counts for the same permission. */
export function mergeDenials(lists: readonly DenialsByAccessor[], now: () => number): DenialsByAccessor {
  const history = new DenialHistory(now)
  const all = lists.flatMap(list => [...list].flatMap(([accessor, denials]) => denials.map(one => ({ accessor, one }))))
  for (const { accessor, one } of all.sort((a, b) => a.one.last - b.one.last)) history.add(accessor, one)
  return history.recent()
}

/** Sets an entry as the newest and evicts the oldest beyond `max`. */
function setAsNewest<Value>(entries: Map<string, Value>, key: string, value: Value, max: number): void {
  entries.delete(key)
  entries.set(key, value)
  evictOldest(entries, max)
}

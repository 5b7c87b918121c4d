import { keepNewest } from '../../../lib/data/keep-newest.js'
import type { MissingPermission } from './missing-permission.js'

/** A denied permission and how often it was denied. */
export interface DenialRecord {
  readonly lacked: MissingPermission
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
  readonly #holders = new Map<string, Map<string, DenialRecord>>()
  readonly #now: () => number

  /** @param now returns Unix milliseconds */
  constructor(now: () => number) {
    this.#now = now
  }

  /** Records a denial, adding to the count for the same permission. */
  add(accessor: string, { lacked, count, last }: DenialRecord): void {
    if ((lacked.name ?? '').length > maxNameLength) return
    const permissions = this.#holders.get(accessor) ?? new Map<string, DenialRecord>()
    const key = JSON.stringify([lacked.resource, lacked.access, lacked.isPrefix, lacked.name])
    const known = permissions.get(key)
    const sum = { lacked, count: count + (known?.count ?? 0), last: Math.max(last, known?.last ?? 0) }
    renew(permissions, key, sum, maxDenialsPerToken)
    renew(this.#holders, accessor, permissions, maxTokens)
  }

  /** Returns the denials of the last hour, least recently updated first. */
  recent(): DenialsByAccessor {
    const since = this.#now() - retentionMs
    const recent = new Map<string, readonly DenialRecord[]>()
    for (const [accessor, rights] of this.#holders) {
      for (const [key, { last }] of rights) if (last < since) rights.delete(key)
      if (rights.size === 0) this.#holders.delete(accessor)
      else recent.set(accessor, [...rights.values()])
    }
    return recent
  }
}

/** Merges the denials from several agents, summing the counts for the same permission. */
export function mergeDenials(lists: readonly DenialsByAccessor[], now: () => number): DenialsByAccessor {
  const memory = new DenialHistory(now)
  const all = lists.flatMap(list => [...list].flatMap(([accessor, refused]) => refused.map(one => ({ accessor, one }))))
  for (const { accessor, one } of all.sort((a, b) => a.one.last - b.one.last)) memory.add(accessor, one)
  return memory.recent()
}

/** Sets an entry as the newest and evicts the oldest beyond `max`. */
function renew<Value>(kept: Map<string, Value>, key: string, value: Value, max: number): void {
  kept.delete(key)
  kept.set(key, value)
  keepNewest(kept, max)
}

/** Objects of one type that were skipped for the same reason. */
export interface SkippedRecords {
  /** Human-readable type, such as `policy`. */
  readonly what: string
  /** The reason, such as `expired`. */
  readonly why: string
  readonly count: number
  /** A sample of their names. */
  readonly names: readonly string[]
  /** Whether `names` is truncated. */
  readonly hasMore: boolean
}

/** Limits on the number and length of names retained per group. */
const maxNames = 5
const maxNameLength = 60
/** Limits the number of groups, since a reason may include an object's name. */
const maxGroups = 40

/** Collects skipped objects. Memory grows with the number of reasons, not objects. */
export class SkippedRecordList {
  readonly #groups = new Map<string, { what: string; why: string; count: number; names: string[]; hasMore: boolean }>()

  add(what: string, reason: string, name = '', count = 1): void {
    const isNew = !this.#groups.has(`${what}\n${reason}`)
    const why = isNew && this.#groups.size >= maxGroups ? 'for other reasons' : reason
    const key = `${what}\n${why}`
    const group = this.#groups.get(key) ?? { what, why, count: 0, names: [], hasMore: false }
    this.#groups.set(key, group)
    group.count += count
    const short = name.length > maxNameLength ? `${name.slice(0, maxNameLength)}...` : name
    if (short === '' || group.names.includes(short)) return
    if (group.names.length < maxNames) group.names.push(short)
    else group.hasMore = true
  }

  get all(): readonly SkippedRecords[] {
    return [...this.#groups.values()]
  }
}

/** Formats a group as `2 tokens (a, b): expired`. */
export function formatSkipped({ what, why, count, names, hasMore }: SkippedRecords): string {
  const nameList = names.length === 0 ? '' : ` (${names.join(', ')}${hasMore ? ', ...' : ''})`
  return `${count} ${count === 1 ? what : plural(what)}${nameList}: ${why}`
}

const plural = (what: string): string => (/[^aeiou]y$/.test(what) ? `${what.slice(0, -1)}ies` : `${what}s`)

export const shortList = (names: readonly string[]): string =>
  names.slice(0, maxNames).join(', ') + (names.length > maxNames ? ', ...' : '')

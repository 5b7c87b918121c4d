import type { Access } from '../model/access.js'
import { mergeRulings, type Ruling } from './merge.js'
import { PrefixTree } from './prefix-tree.js'
import type { Level, NamedRule } from './rules/types.js'

const rank: Readonly<Record<Level, number>> = { deny: 0, read: 1, list: 2, write: 3 }

/** Whether a level includes an access. */
export const grants = (level: Level, access: Access): boolean => rank[level] >= rank[access]

/** An effective rule for a name or a prefix. */
export interface NamedRuling extends Ruling {
  readonly rule: NamedRule
}

let lastId = 0

export class NameRulings {
  /** Unique in the process; for cache keys. */
  readonly id = ++lastId
  readonly #exact = new Map<string, NamedRuling>()
  readonly #prefixes = new PrefixTree<NamedRuling>()
  #size = 0

  static merged(tables: readonly NameRulings[]): NameRulings {
    const merged = new NameRulings()
    for (const table of tables) for (const ruling of table.below('')) merged.add(ruling)
    return merged
  }

  get size(): number {
    return this.#size
  }

  /** Adds a rule, merged with the existing one for the same name or prefix. */
  add(ruling: NamedRuling): void {
    const { match, name } = ruling.rule
    const existing = this.at(match, name)
    if (existing === undefined) this.#size++
    const target = match === 'exact' ? this.#exact : this.#prefixes
    target.set(name, mergeRulings(existing, ruling))
  }

  /** The effective rule for exactly this name or prefix. */
  at(match: NamedRule['match'], name: string): NamedRuling | undefined {
    if (match === 'exact') return this.#exact.get(name)
    const longest = this.#prefixes.longest(name)
    return longest?.rule.name === name ? longest : undefined
  }

  /** The effective rule for the longest prefix of a string, itself included. */
  longestPrefix(text: string): NamedRuling | undefined {
    return this.#prefixes.longest(text)
  }

  /** All effective rules for names and prefixes that start with `prefix`. Scans every exact name. */
  *below(prefix: string): Generator<NamedRuling> {
    yield* this.#prefixes.below(prefix)
    for (const [name, ruling] of this.#exact) if (name.startsWith(prefix)) yield ruling
  }
}

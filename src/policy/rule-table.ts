import type { Access } from '../model/acl/access.js'
import { mergeRules, type EffectiveRule } from './merge.js'
import { PrefixTree } from './prefix-tree.js'
import type { Level, NamedRule } from './rules/types.js'

const rank: Readonly<Record<Level, number>> = { deny: 0, read: 1, list: 2, write: 3 }

/** Whether a level includes an access. */
export const grants = (level: Level, access: Access): boolean => rank[level] >= rank[access]

/** An effective rule for a name or a prefix. */
export interface EffectiveNamedRule extends EffectiveRule {
  readonly rule: NamedRule
}

let lastId = 0

export class RuleTable {
  /** Unique in the process; for cache keys. */
  readonly id = ++lastId
  readonly #exact = new Map<string, EffectiveNamedRule>()
  readonly #prefixes = new PrefixTree<EffectiveNamedRule>()
  #size = 0

  static merged(tables: readonly RuleTable[]): RuleTable {
    const merged = new RuleTable()
    for (const table of tables) for (const effective of table.below('')) merged.add(effective)
    return merged
  }

  get size(): number {
    return this.#size
  }

  /** Adds a rule, merged with the existing one for the same name or prefix. */
  add(effective: EffectiveNamedRule): void {
    const { match, name } = effective.rule
    const existing = this.at(match, name)
    if (existing === undefined) this.#size++
    const target = match === 'exact' ? this.#exact : this.#prefixes
    target.set(name, mergeRules(existing, effective))
  }

  /** The effective rule for exactly this name or prefix. */
  at(match: NamedRule['match'], name: string): EffectiveNamedRule | undefined {
    if (match === 'exact') return this.#exact.get(name)
    const longest = this.#prefixes.longest(name)
    return longest?.rule.name === name ? longest : undefined
  }

  /** The effective rule for the longest prefix of a string, itself included. */
  longestPrefix(text: string): EffectiveNamedRule | undefined {
    return this.#prefixes.longest(text)
  }

  /** All effective rules for names and prefixes that start with `prefix`. Scans every exact name. */
  *below(prefix: string): Generator<EffectiveNamedRule> {
    yield* this.#prefixes.below(prefix)
    for (const [name, effective] of this.#exact) if (name.startsWith(prefix)) yield effective
  }
}

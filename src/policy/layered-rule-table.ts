import { mergeRules } from './merge.js'
import { RuleTable, type EffectiveNamedRule } from './rule-table.js'
import type { NamedRule } from './rules/types.js'

/** Up to this many tables are always searched one by one. */
const fewTables = 8

/** The tables of several policies for one resource. Lookups return what the merged table would, without copying it. */
export class LayeredRuleTable {
  readonly tables: readonly RuleTable[]
  readonly #size: number
  #lookups = 0
  #merged: WeakRef<readonly RuleTable[]> | undefined

  constructor(tables: readonly RuleTable[]) {
    this.tables = tables
    this.#size = tables.reduce((sum, { size }) => sum + size, 0)
  }

  /** The effective rule for exactly this name, or else for its longest prefix. */
  of(name: string): EffectiveNamedRule | undefined {
    return this.#at('exact', name) ?? this.longestPrefix(name)
  }

  /** The effective rule for the longest prefix of a string, itself included. */
  longestPrefix(text: string): EffectiveNamedRule | undefined {
    let best: EffectiveNamedRule | undefined
    for (const table of this.#tablesToSearch()) {
      const found = table.longestPrefix(text)
      if (found === undefined) continue
      const gain = found.rule.name.length - (best?.rule.name.length ?? -1)
      if (gain >= 0) best = gain > 0 ? found : mergeRules(best, found)
    }
    return best
  }

  /** All effective rules for names and prefixes that start with `prefix`, possibly with duplicates. */
  *below(prefix: string): Generator<EffectiveNamedRule> {
    for (const table of this.#tablesToSearch())
      for (const effective of table.below(prefix))
        yield this.#at(effective.rule.match, effective.rule.name) ?? effective
  }

  #at(match: NamedRule['match'], name: string): EffectiveNamedRule | undefined {
    let merged: EffectiveNamedRule | undefined
    for (const table of this.#tablesToSearch()) {
      const found = table.at(match, name)
      if (found !== undefined) merged = mergeRules(merged, found)
    }
    return merged
  }

  /**
   * Filtering a long list with many policies would cost entries x policies. So the tables are merged once the lookups
   * have cost about as much as merging does. The copy is held weakly, so memory does not grow as tokens x rules.
   */
  #tablesToSearch(): readonly RuleTable[] {
    if (this.tables.length <= fewTables) return this.tables
    const cached = this.#merged?.deref()
    if (cached !== undefined) return cached
    if (++this.#lookups * this.tables.length < this.#size * 32) return this.tables
    const merged = [RuleTable.merged(this.tables)]
    this.#merged = new WeakRef(merged)
    this.#lookups = 0
    return merged
  }
}

import type { Level, Rule } from './rules/types.js'

export interface PolicyRules {
  readonly policy: string
  readonly rules: readonly Rule[]
}

/** The effective level for one name, one prefix or a whole resource, and the rule and policy it comes from. */
export interface EffectiveRule {
  readonly level: Level
  readonly rule: Rule
  readonly policy: string
  /** For services: the strongest explicit `intentions` level, if any. */
  readonly intentions?: Level
}

/** Precedence between rules for the same name: the greater number wins. */
const weight: Readonly<Record<Level, number>> = { deny: 4, write: 3, list: 2, read: 1 }

/**
 * Merges two rules for the same name: deny beats write beats list beats read, and the first wins a tie. `intentions`
 * are merged separately by the same precedence.
 */
export function mergeRules<Kind extends EffectiveRule>(first: Kind | undefined, second: Kind): Kind {
  if (first === undefined) return second
  const winner = weight[first.level] >= weight[second.level] ? first : second
  const intentions = stronger(first.intentions, second.intentions)
  return intentions === undefined || intentions === winner.intentions ? winner : { ...winner, intentions }
}

const stronger = (a: Level | undefined, b: Level | undefined): Level | undefined =>
  a === undefined || (b !== undefined && weight[b] > weight[a]) ? b : a

import { createHash } from 'node:crypto'
import type { NamedResource, WholeResource } from '../model/acl/access.js'
import { mergeRules, type PolicyRules, type EffectiveRule } from './merge.js'
import { RuleTable } from './rule-table.js'

/** The lookup tables of one policy. Immutable, so the authorizers of all tokens that have the policy share it. */
export class CompiledPolicy {
  readonly #whole: Partial<Record<WholeResource, EffectiveRule>> = {}
  readonly #named: Partial<Record<NamedResource, RuleTable>> = {}
  #digest: string | undefined

  constructor({ policy, rules }: PolicyRules) {
    for (const rule of rules) {
      const { level } = rule
      if (rule.match === 'whole') {
        this.#whole[rule.resource] = mergeRules(this.#whole[rule.resource], { level, rule, policy })
        continue
      }
      const table = (this.#named[rule.resource] ??= new RuleTable())
      table.add({ level, rule, policy, ...(rule.intentions && { intentions: rule.intentions }) })
    }
  }

  /** A hash of the effective rules, independent of their order and of the policy's name. */
  get digest(): string {
    if (this.#digest !== undefined) return this.#digest
    const effectiveRules = [
      ...Object.values(this.#whole),
      ...Object.values(this.#named).flatMap(table => [...table.below('')]),
    ]
    const lines = effectiveRules.map(({ rule, level, intentions }) =>
      JSON.stringify([rule.resource, rule.match, 'name' in rule ? rule.name : '', level, intentions]),
    )
    return (this.#digest = createHash('sha256').update(lines.sort().join('\n')).digest('base64url'))
  }

  whole(resource: WholeResource): EffectiveRule | undefined {
    return this.#whole[resource]
  }

  named(resource: NamedResource): RuleTable | undefined {
    return this.#named[resource]
  }
}

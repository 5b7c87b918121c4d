import type { DefaultPolicy } from '../authorizer.js'
import { CompiledPolicy } from '../compiled-policy.js'
import { grants } from '../rule-table.js'
import { readStoredRules } from './read-rules.js'
import { ruleText } from './rule-text.js'
import type { Level, Rule } from './types.js'

/**
 * Returns rules that grant only what both policies grant, and deny what either denies. If one of the arguments does
 * that, it is returned unchanged, and `second` is preferred.
 * @throws MusterError ACL_RULES_INVALID
 */
export function commonRules(first: string, second: string, defaultPolicy: DefaultPolicy): string {
  const a = compile(first)
  const b = compile(second)
  const rules = [...a.rules, ...b.rules]
  const compared = rules.map(rule => {
    const inFirst = levelOf(a.policy, rule)
    const inSecond = levelOf(b.policy, rule)
    if (inFirst !== undefined && inSecond !== undefined)
      return { rule, inFirst, inSecond, level: inFirst === 'deny' || grants(inSecond, inFirst) ? inFirst : inSecond }
    // Without a rule, other policies and the default decide.
    const only = inFirst ?? inSecond
    const allowsByDefault = defaultPolicy === 'allow' && rule.resource !== 'acl'
    const isNeeded = only === 'deny' || (allowsByDefault && (only !== 'write' || isException(rule, rules)))
    return { rule, inFirst, inSecond, level: isNeeded ? only : undefined }
  })
  if (compared.every(({ level, inSecond }) => level === inSecond)) return second
  if (compared.every(({ level, inFirst }) => level === inFirst)) return first
  const lines = compared.flatMap(({ rule, level }) => {
    if (level === undefined) return []
    if (rule.match === 'whole') return ruleText({ ...rule, level })
    return ruleText({ match: rule.match, resource: rule.resource, name: rule.name, level })
  })
  return [...new Set(lines)].sort().join('\n')
}

function compile(text: string): { readonly rules: readonly Rule[]; readonly policy: CompiledPolicy } {
  const rules = readStoredRules(text)
  return { rules, policy: new CompiledPolicy({ policy: '', rules }) }
}

/** The level that a policy gives to the name or prefix of a rule. */
function levelOf(policy: CompiledPolicy, rule: Rule): Level | undefined {
  if (rule.match === 'whole') return policy.whole(rule.resource)?.level
  const table = policy.named(rule.resource)
  return (table?.at(rule.match, rule.name) ?? table?.longestPrefix(rule.name))?.level
}

/** Whether a prefix rule would restrict the name of a rule without it. */
const isException = (rule: Rule, rules: readonly Rule[]): boolean =>
  rule.match !== 'whole'
  && rules.some(
    other =>
      other.match === 'prefix'
      && other.resource === rule.resource
      && other.level !== 'write'
      && rule.name.startsWith(other.name),
  )

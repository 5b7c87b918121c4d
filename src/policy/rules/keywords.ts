import type { NamedResource, WholeResource } from '../../model/acl/access.js'

export type RuleKeyword =
  | { readonly word: string; readonly match: 'whole'; readonly resource: WholeResource }
  | { readonly word: string; readonly match: 'exact' | 'prefix'; readonly resource: NamedResource }

const whole = (resource: WholeResource): RuleKeyword => ({ word: resource, match: 'whole', resource })

const named = (resource: NamedResource): readonly RuleKeyword[] => [
  { word: resource, match: 'exact', resource },
  { word: `${resource}_prefix`, match: 'prefix', resource },
]

/** Rule keywords in the order that Consul validates them, which determines the error that is reported first. */
export const ruleKeywords: readonly RuleKeyword[] = [
  whole('acl'),
  ...named('agent'),
  ...named('key'),
  ...named('node'),
  ...named('service'),
  ...named('session'),
  ...named('event'),
  ...named('query'),
  whole('keyring'),
  whole('operator'),
  whole('mesh'),
]

/** Keywords of legacy token rules. Named resources always match by prefix. */
export const legacyKeywords: readonly RuleKeyword[] = ruleKeywords.flatMap((rule): readonly RuleKeyword[] => {
  if (rule.match === 'exact') return [{ ...rule, match: 'prefix' }]
  return rule.word === 'keyring' || rule.word === 'operator' ? [rule] : []
})

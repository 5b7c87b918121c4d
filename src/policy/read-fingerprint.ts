import { createHash } from 'node:crypto'
import type { NamedResource } from '../model/acl/access.js'
import { evictOldest } from '../lib/data/evict-oldest.js'
import { compareText } from '../lib/text/text-order.js'
import { LayeredRuleTable } from './layered-rule-table.js'
import type { EffectiveRule } from './merge.js'
import { grants, RuleTable } from './rule-table.js'
import { PrefixTree } from './prefix-tree.js'

/** A resource and a token's effective rules for it. */
type ResourceRules = readonly [resource: NamedResource, layers: LayeredRuleTable]

/** Hashes by {@link cacheKey}. Computing one visits every rule, so tokens that differ only in identities share it. */
const hashes = new Map<string, string>()
const maxHashes = 1000
/** The cache treats up to this many tables, of up to this many rules each, as a token's identities. */
const small = 4

/**
 * A hash that is equal exactly for tokens that may read the same names of these resources. Client agents send it to
 * servers, so its value is part of the cluster protocol.
 * @param byDefault whether names without a rule are readable
 */
export function readableHash(resources: readonly ResourceRules[], byDefault: boolean): string {
  const hashOf = (describe: (layers: LayeredRuleTable, byDefault: boolean) => string): string =>
    createHash('sha256')
      .update(resources.map(([resource, layers]) => `${resource}\n${describe(layers, byDefault)}`).join('\n\n'))
      .digest('base64url')
  const key = hashOf(cacheKey)
  const hash = hashes.get(key) ?? hashOf(canonicalForm)
  hashes.set(key, hash)
  evictOldest(hashes, maxHashes)
  return hash
}

/** Equal keys imply equal readable names. Refers to shared tables by ID, and lists what the small ones change. */
function cacheKey(layers: LayeredRuleTable, byDefault: boolean): string {
  const listed = layers.tables
    .filter(({ size }) => size <= small)
    .sort((a, b) => a.id - b.id)
    .slice(-small)
  const shared = layers.tables.filter(table => !listed.includes(table))
  const listedRules = listed.flatMap(table => [...table.below('')])
  const prefixes = new RuleTable()
  for (const effective of listedRules) if (effective.rule.match === 'prefix') prefixes.add(effective)
  const withoutNames = new LayeredRuleTable([...shared, prefixes])
  const readable = (effective: EffectiveRule | undefined): boolean =>
    effective ? grants(effective.level, 'read') : byDefault
  const changes = listedRules.flatMap(effective => {
    const { match, name } = effective.rule
    if (match === 'prefix') return [[match, name, readable(effective)]]
    const result = readable(layers.of(name))
    return result === readable(withoutNames.of(name)) ? [] : [[match, name, result]]
  })
  return JSON.stringify([byDefault, shared.map(({ id }) => id), changes])
}

/** The shortest description of the readable names: omits rules that change nothing for readers. */
function canonicalForm({ tables }: LayeredRuleTable, byDefault: boolean): string {
  const all = [...RuleTable.merged(tables).below('')].map(({ rule: { match, name }, level }) => ({
    match,
    name,
    isReadable: grants(level, 'read'),
  }))
  const prefixes = new PrefixTree<boolean>()
  const lines: string[] = []
  // Shorter prefixes come before longer ones, and all prefixes before exact names.
  for (const { name, isReadable } of all.filter(({ match }) => match === 'prefix').sort(byLength)) {
    if ((prefixes.longest(name) ?? byDefault) === isReadable) continue
    prefixes.set(name, isReadable)
    lines.push(JSON.stringify(['prefix', name, isReadable]))
  }
  for (const { name, isReadable } of all.filter(({ match }) => match === 'exact'))
    if ((prefixes.longest(name) ?? byDefault) !== isReadable) lines.push(JSON.stringify(['exact', name, isReadable]))
  return [String(byDefault), ...lines.sort(compareText)].join('\n')
}

const byLength = (a: { readonly name: string }, b: { readonly name: string }): number => a.name.length - b.name.length

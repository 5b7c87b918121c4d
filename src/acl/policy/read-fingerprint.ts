import { createHash } from 'node:crypto'
import type { NamedResource } from '../model/access.js'
import { keepNewest } from '../../lib/data/keep-newest.js'
import { compareText } from '../../lib/text/text-order.js'
import { LayeredRulings } from './layered-rulings.js'
import type { Ruling } from './merge.js'
import { grants, NameRulings } from './name-rulings.js'
import { PrefixTree } from './prefix-tree.js'

/** A resource and a token's effective rules for it. */
type ResourceRulings = readonly [resource: NamedResource, rulings: LayeredRulings]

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
export function readableHash(resources: readonly ResourceRulings[], byDefault: boolean): string {
  const hashOf = (describe: (rulings: LayeredRulings, byDefault: boolean) => string): string =>
    createHash('sha256')
      .update(resources.map(([resource, rulings]) => `${resource}\n${describe(rulings, byDefault)}`).join('\n\n'))
      .digest('base64url')
  const key = hashOf(cacheKey)
  const hash = hashes.get(key) ?? hashOf(canonicalForm)
  hashes.set(key, hash)
  keepNewest(hashes, maxHashes)
  return hash
}

/** Equal keys imply equal readable names. Refers to shared tables by ID, and lists what the small ones change. */
function cacheKey(rulings: LayeredRulings, byDefault: boolean): string {
  const listed = rulings.tables
    .filter(({ size }) => size <= small)
    .sort((a, b) => a.id - b.id)
    .slice(-small)
  const shared = rulings.tables.filter(table => !listed.includes(table))
  const own = listed.flatMap(table => [...table.below('')])
  const prefixes = new NameRulings()
  for (const ruling of own) if (ruling.rule.match === 'prefix') prefixes.add(ruling)
  const withoutNames = new LayeredRulings([...shared, prefixes])
  const readable = (ruling: Ruling | undefined): boolean => (ruling ? grants(ruling.level, 'read') : byDefault)
  const changes = own.flatMap(ruling => {
    const { match, name } = ruling.rule
    if (match === 'prefix') return [[match, name, readable(ruling)]]
    const result = readable(rulings.of(name))
    return result === readable(withoutNames.of(name)) ? [] : [[match, name, result]]
  })
  return JSON.stringify([byDefault, shared.map(({ id }) => id), changes])
}

/** The shortest description of the readable names: omits rules that change nothing for readers. */
function canonicalForm({ tables }: LayeredRulings, byDefault: boolean): string {
  const all = [...NameRulings.merged(tables).below('')].map(({ rule: { match, name }, level }) => ({
    match,
    name,
    seen: grants(level, 'read'),
  }))
  const prefixes = new PrefixTree<boolean>()
  const lines: string[] = []
  // Shorter prefixes come before longer ones, and all prefixes before exact names.
  for (const { name, seen } of all.filter(({ match }) => match === 'prefix').sort(byLength)) {
    if ((prefixes.longest(name) ?? byDefault) === seen) continue
    prefixes.set(name, seen)
    lines.push(JSON.stringify(['prefix', name, seen]))
  }
  for (const { name, seen } of all.filter(({ match }) => match === 'exact'))
    if ((prefixes.longest(name) ?? byDefault) !== seen) lines.push(JSON.stringify(['exact', name, seen]))
  return [String(byDefault), ...lines.sort(compareText)].join('\n')
}

const byLength = (a: { readonly name: string }, b: { readonly name: string }): number => a.name.length - b.name.length

import { addTo } from '../../../lib/data/grouped.js'
import {
  aList,
  aMap,
  anyValue,
  aString,
  Dict,
  fail,
  fixed,
  Int,
  int,
  isNil,
  isTrue,
  List,
  Struct,
  variadic,
  wrongType,
  type Budget,
  type Functions,
  type Key,
  type Parameter,
  type Value,
} from '../../../lib/go-template/index.js'
import { stringField } from '../queries/catalog-values.js'
import { tagsOf } from './catalog.js'
import { parseInteger } from './numbers.js'

const structs: Parameter<readonly Struct[]> = value =>
  isNil(value)
    ? []
    : aList(value).items.map(item => (item instanceof Struct ? item : wrongType('a query result', item)))

/** Groups structs under each of their keys. */
function groupBy(
  budget: Budget,
  items: readonly Struct[],
  keysOf: (item: Struct) => readonly Key[],
  [keyType, listType]: readonly [string, string],
): Dict {
  const groups = new Map<Key, Struct[]>()
  for (const item of items) {
    const keys = keysOf(item)
    budget.spend(5 + 5 * keys.length)
    for (const key of keys) addTo(groups, key, item)
  }
  const entries = [...groups].map(([key, group]) => [key, new List(group, listType)] as const)
  return new Dict(entries, `map[${keyType}]${listType}`, new List(null, listType))
}

/** `NAME|int` pads the value with zeros, so that groups sort numerically. */
function metaPart(instance: Struct, selector: string): string {
  const name = selector.replace(/\|int$/, '')
  const value = aString(aMap(instance.fields?.ServiceMeta).entries.get(name) ?? '')
  if (name === selector) return value === '' ? `_no_${name}_` : value
  const number = parseInteger(value).value
  return number < 0n ? `-${String(-number).padStart(4, '0')}` : String(number).padStart(5, '0')
}

function byKey(budget: Budget, pairs: readonly Struct[]): Dict {
  const type = 'map[string]*dependency.KeyPair'
  const noPair = new Struct('*dependency.KeyPair', null)
  const groups = new Map<string, Dict>()
  for (const pair of pairs) {
    budget.spend(20)
    const [, top = '', key = ''] = /^([^/]*)\/(.*)$/s.exec(stringField(pair, 'Key')) ?? []
    if (key === '') continue
    const group = groups.get(top) ?? new Dict([], type, noPair)
    groups.set(top, group)
    group.entries.set(key, new Struct(pair.type, { ...pair.fields, Key: key }))
  }
  return new Dict(groups, `map[string]${type}`, new Dict(null, type, noPair))
}

function explode(budget: Budget, entries: readonly (readonly [Value, Value])[]): Dict {
  const root = new Dict([])
  for (const [path, value] of entries) {
    budget.spend(10 + 2 * aString(path).length)
    const folders = aString(path).split('/')
    const name = folders.pop() ?? ''
    let map = root
    for (const folder of folders) {
      const inner = map.entries.has(folder) ? map.entries.get(folder) : new Dict([])
      if (!(inner instanceof Dict) || inner.type !== root.type) return fail('a key has both a value and keys below it')
      map.entries.set(folder, inner)
      map = inner
    }
    if (name !== '') map.entries.set(name, value)
  }
  return root
}

/** Merges in place, as consul-template does. Without `overrides`, only missing and empty values are replaced. */
function merge(budget: Budget, target: Dict, source: Dict, overrides: boolean): Dict {
  // Maps of other types belong to query results, which templates share.
  const merged = target.type.endsWith(']interface {}') ? target : new Dict(target.entries)
  budget.spend(5 * source.entries.size + (merged === target ? 0 : target.entries.size))
  for (const [key, value] of source.entries) {
    const old = merged.entries.get(key)
    if (old instanceof Dict && value instanceof Dict)
      merged.entries.set(
        key,
        budget.nested(() => merge(budget, old, value, overrides)),
      )
    else if (overrides || (value !== null && !isTrue(old))) merged.entries.set(key, value)
  }
  return merged
}

/** Whether a list has an element, or a string a substring. */
function contains(budget: Budget, container: Value, needle: Value): boolean {
  if (typeof container === 'string') return typeof needle === 'string' && container.includes(needle)
  if (!(container instanceof List)) return false
  budget.spend(container.items.length * (typeof needle === 'string' ? 1 + (needle.length >> 8) : 1))
  if (needle instanceof Int) return container.items.some(item => item instanceof Int && item.value === needle.value)
  return (typeof needle === 'string' || typeof needle === 'number') && container.items.includes(needle)
}

const containsSome = (decide: (found: readonly boolean[]) => boolean) =>
  fixed([aList, anyValue], ({ budget }, needle, container) => {
    budget.spend(needle.items.length * (typeof container === 'string' ? 1 + (container.length >> 3) : 1))
    return decide(needle.items.map(one => contains(budget, container, one)))
  })

const bound: Parameter<bigint> = value =>
  value instanceof Int
    ? value.value
    : typeof value === 'string'
      ? parseInteger(value).value
      : wrongType('an integer', value)

/** The functions on lists and maps. */
export const collectionFunctions: Functions = {
  byTag: fixed([structs], ({ budget }, items) => groupBy(budget, items, tagsOf, ['string', '[]interface {}'])),
  byPort: fixed([structs], ({ budget }, items) =>
    groupBy(budget, items, ({ fields }) => [bound(fields?.Port)], ['int', '[]interface {}']),
  ),
  byMeta: fixed([aString, structs], ({ budget }, selectors, items) => {
    budget.spend(selectors.length * items.length)
    const keyOf = (item: Struct): string =>
      selectors
        .split(',')
        .map(selector => metaPart(item, selector).replace(/[\xc0-\xff][\x80-\xbf]*|[^\w-]/g, '_'))
        .join('_')
    return groupBy(budget, items, item => [keyOf(item)], ['string', '[]*dependency.HealthService'])
  }),
  byKey: fixed([structs], ({ budget }, pairs) => byKey(budget, pairs)),
  explode: fixed([structs], ({ budget }, pairs) =>
    explode(
      budget,
      pairs.map(({ fields }) => [fields?.Key, fields?.Value]),
    ),
  ),
  explodeMap: fixed([aMap], ({ budget }, map) => explode(budget, map.sorted(budget))),
  mergeMap: fixed([aMap, aMap], ({ budget }, target, source) => merge(budget, target, source, false)),
  mergeMapWithOverride: fixed([aMap, aMap], ({ budget }, target, source) => merge(budget, target, source, true)),
  contains: fixed([anyValue, anyValue], ({ budget }, needle, container) => contains(budget, container, needle)),
  in: fixed([anyValue, anyValue], ({ budget }, container, needle) => contains(budget, container, needle)),
  containsAll: containsSome(found => !found.includes(false)),
  containsAny: containsSome(found => found.includes(true)),
  containsNone: containsSome(found => !found.includes(true)),
  containsNotAll: containsSome(found => found.includes(false)),
  loop: variadic(bound, [1, 2], ({ budget }, bounds) => {
    const [start = 0n, end = 0n] = bounds.length === 1 ? [0n, ...bounds] : bounds
    const length = Math.max(0, Number(end - start))
    budget.spend(8 * length)
    return new List(Array.from({ length }, (_, i) => int(start + BigInt(i), 'int64')))
  }),
}

import { aBool, aString, fail, fixed, List, Struct, variadic, type Functions } from '../../../lib/go-template/index.js'
import { isAllowedInPath } from '../../../lib/text/printable.js'
import { sameName } from '../../../lib/text/same-name.js'
import { stringField, stringList } from '../queries/catalog-values.js'
import {
  datacentersQuery,
  instanceList,
  withoutCritical,
  instancesQuery,
  leaderQuery,
  nodeNameQuery,
  nodeQuery,
  nodesQuery,
  preparedQuery,
  servicesQuery,
} from '../queries/catalog.js'
import { keyQuery, prefixQuery } from '../queries/kv.js'
import { nearPattern, partsWithName, scopePattern } from '../queries/query.js'
import { read, type RenderCall, type RenderContext } from './context.js'

const serviceForm = new RegExp(
  `^(?:(?<tag>[\\w=:.-]+)\\.)?(?<name>[\\w-]+)${scopePattern}${nearPattern}(?:\\|(?<states>[\\w, ]*))?$`,
)
const knownStates = ['passing', 'warning', 'critical', 'maintenance', 'any']

const statesIn = (list: string): readonly string[] => list.split(',').map(state => state.trim())
const isFilter = (argument: string): boolean => statesIn(argument).some(state => /\W/.test(state))

/** These fields of the elements that the enclosing ranges are at, innermost first. */
function namesInRanges({ iterations, budget }: RenderCall, ...fields: readonly string[]): readonly string[] {
  budget.spend(10 * iterations.length)
  return iterations
    .toReversed()
    .flatMap(({ element }) => (element instanceof Struct ? fields.map(name => stringField(element, name)) : []))
}

function service(call: RenderCall, [argument = '', ...more]: readonly string[]): List {
  if (argument === '') return instanceList([])
  const names = namesInRanges(call, 'Name', 'Service')
  const parts = partsWithName(argument, serviceForm, '[TAG.]NAME[@DATACENTER][~NEAR][|STATES]', names)
  if (!isAllowedInPath(parts.name ?? '')) return instanceList([])
  const states = [parts.states ?? '', ...more.filter(one => !isFilter(one))].flatMap(statesIn).filter(Boolean)
  if (!states.every(state => knownStates.includes(state)))
    fail('the query has an unknown state', `the states are ${knownStates.join(', ')}`)
  const [filter, second] = more.filter(isFilter)
  if (second !== undefined) fail('the query has two filter expressions', 'combine them with "and"')
  const all = read(call, instancesQuery(argument, parts, filter)) ?? []
  call.budget.spend(all.length)
  const acceptedStates = states.length === 0 ? ['passing'] : states
  const { tag } = parts
  const list = instanceList(
    all.filter(
      instance =>
        (acceptedStates.includes('any') || acceptedStates.includes(stringField(instance, 'Status')))
        && (tag === undefined || tagsOf(instance).some(one => sameName(one, tag))),
    ),
  )
  if (!acceptedStates.includes('any') && !acceptedStates.includes('critical')) withoutCritical.add(list)
  return list
}

export function tagsOf({ fields }: Struct): readonly string[] {
  const tags = fields?.Tags
  return tags instanceof List ? tags.items.map(aString) : fail('expected services or instances')
}

const keyValue = (call: RenderCall, key: string): string | null | undefined =>
  key === '' ? undefined : read(call, keyQuery(key))

/** Declares a function that lists the pairs below a prefix. A safe one waits while there are none. */
const pairs = (accepts: (key: string) => boolean, isSafe: boolean) =>
  fixed([aString], (call: RenderCall, prefix) => {
    const query = prefixQuery(prefix)
    const all = prefix === '' ? undefined : read(call, query)
    call.budget.spend(all?.length ?? 0)
    const accepted = all?.filter(pair => accepts(stringField(pair, 'Key')))
    if (isSafe && accepted?.length === 0) call.context.waitFor(query)
    return new List(accepted ?? [], '[]*dependency.KeyPair')
  })

const isLeaf = (key: string): boolean => key !== '' && !key.endsWith('/')
const isChild = (key: string): boolean => key !== '' && !key.includes('/')

const keyOrDefault = fixed([aString, aString], (call: RenderCall, key, fallback) => {
  const value = keyValue(call, key) ?? ''
  return value === '' ? fallback : value
})

/** The functions that read the KV store. */
export const keyFunctions: Functions<RenderContext> = {
  key: fixed([aString], (call, key) => {
    const value = keyValue(call, key)
    if (value === null) call.context.waitFor(keyQuery(key))
    return value ?? ''
  }),
  keyExists: fixed([aString], (call, key) => typeof keyValue(call, key) === 'string'),
  keyOrDefault,
  key_or_default: keyOrDefault,
  ls: pairs(isChild, false),
  safeLs: pairs(isChild, true),
  tree: pairs(isLeaf, false),
  safeTree: pairs(isLeaf, true),
}

/** The functions that read the catalog and the KV store. */
export const catalogFunctions: Functions<RenderContext> = {
  service: variadic(aString, [0], service),
  services: variadic(aString, [0], (call, args) => read(call, servicesQuery(args.join(''))) ?? new List([])),
  nodes: variadic(aString, [0], (call, args) => read(call, nodesQuery(args.join(''))) ?? new List([])),
  node: variadic(aString, [0], (call, args) => {
    const query = nodeQuery(
      args.join(''),
      namesInRanges(call, 'Node'),
      () => call.context.nodeName ?? read(call, nodeNameQuery),
    )
    return query && read(call, query)
  }),
  datacenters: variadic(aBool, [0, 1], (call, [onlyReachable]) => {
    const names = read(call, datacentersQuery)?.items.map(aString) ?? []
    const isReachable = (name: string): boolean => (call.context.probe(leaderQuery(name)) ?? '') !== ''
    return stringList(onlyReachable === true ? names.filter(isReachable) : names)
  }),
  query: fixed([aString], (call, name) => {
    const query = preparedQuery(name)
    const instances = read(call, query)
    if (instances === undefined) call.context.waitFor(query)
    return instances ?? instanceList([])
  }),
  ...keyFunctions,
}

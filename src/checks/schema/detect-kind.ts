import type { WrittenCheck } from '../../generated/types.js'
import { checkKinds, type KindName } from './all.js'
import type { CheckKind, IsKeySet } from './kind.js'
import { apiNames } from './api-keys.js'

/** Consul's precedence when a check specifies several kinds. muster-only kinds come last. */
const consulPrecedence: readonly KindName[] = [
  'ttl',
  'http',
  'tcp',
  'udp',
  'grpc',
  'docker',
  'script',
  'h2ping',
  'os_service',
  'alias',
]

/** The only kinds that Consul infers for a catalog write without a type, in order of precedence. */
const consulTypes: readonly KindName[] = ['grpc', 'http', 'ttl', 'tcp', 'alias', 'docker', 'script', 'h2ping']

type Ranked = CheckKind & { readonly name: KindName }

const rank = (name: KindName): number => {
  const position = consulPrecedence.indexOf(name)
  return position < 0 ? consulPrecedence.length : position
}

const byPrecedence: readonly Ranked[] = [...checkKinds].sort((a, b) => rank(a.name) - rank(b.name))
const byType = consulTypes.flatMap(name => byPrecedence.filter(kind => kind.name === name))

/** Startup reads thousands of checks, so look up each check's few keys instead of trying the keys of every kind. */
const byTarget: ReadonlyMap<string, Ranked> = new Map(
  byPrecedence.flatMap(kind => kind.targets.map(target => [target, kind] as const)),
)

/** Returns every kind that a check specifies, in Consul's order of precedence. A valid check has exactly one. */
export function kindsOf(written: WrittenCheck): KindName[] {
  const isKeySet: IsKeySet = key => isSet(written[key])
  const kinds: KindName[] = []
  for (const key in written) {
    const kind = byTarget.get(key)
    if (kind === undefined || !isSet(written[key as keyof WrittenCheck]) || kinds.includes(kind.name)) continue
    if (kind.isSelected?.(isKeySet) ?? true) kinds.push(kind.name)
  }
  return kinds.length < 2 ? kinds : kinds.sort((a, b) => rank(a) - rank(b))
}

const isSet = (value: unknown): boolean =>
  value !== undefined && value !== '' && !(Array.isArray(value) && value.length === 0)

/**
 * Infers the kind of a check definition in a catalog write, or returns '' if there is none. `isFieldSet` takes the name
 * of an API field.
 */
export const impliedType = (isFieldSet: (apiName: string) => boolean): KindName | '' =>
  byType.find(kind => matchesKind(kind, key => isFieldSet(apiNames.get(key) ?? '')))?.name ?? ''

const matchesKind = (kind: CheckKind, isKeySet: IsKeySet): boolean =>
  kind.targets.some(isKeySet) && (kind.isSelected?.(isKeySet) ?? true)

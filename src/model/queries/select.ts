import type { ServiceQuery } from './query.js'

type StringMap = Readonly<Record<string, string>>

export type Selection = Pick<
  ServiceQuery,
  'onlyPassing' | 'ignoreCheckIds' | 'tags' | 'nodeMeta' | 'serviceMeta' | 'connect'
>

/** What a query looks at. */
export interface Selectable {
  readonly node: { readonly meta: StringMap | null }
  readonly service: { readonly tags: readonly string[]; readonly meta: StringMap | null }
  readonly checks: readonly { readonly id: string; readonly status: string }[]
}

/** Returns the matching instances, preserving their order. */
export function select<Instance extends Selectable>(
  instances: readonly Instance[],
  query: Selection,
  anyHealth = false,
): readonly Instance[] {
  // There is no service mesh, so no instance is connect-enabled.
  if (query.connect) return []
  const hasTags = tagTest(query.tags ?? [])
  const ignored = new Set(query.ignoreCheckIds)
  return instances.filter(
    ({ node, service, checks }) =>
      (anyHealth || checks.every(check => ignored.has(check.id) || isGood(check, query.onlyPassing)))
      && hasAll(node.meta, query.nodeMeta)
      && hasAll(service.meta, query.serviceMeta)
      && hasTags(service.tags),
  )
}

export const isGood = ({ status }: { readonly status: string }, onlyPassing: boolean): boolean =>
  onlyPassing ? status === 'passing' : status !== 'critical'

function hasAll(meta: StringMap | null, required: StringMap | null): boolean {
  return (
    required === null
    || Object.entries(required).every(
      ([key, value]) => meta !== null && Object.hasOwn(meta, key) && meta[key] === value,
    )
  )
}

/** Returns a case-insensitive test that requires all plain tags and excludes those prefixed with `!`. */
function tagTest(required: readonly string[]): (tags: readonly string[]) => boolean {
  if (required.length === 0) return () => true
  const lower = required.map(tag => tag.toLowerCase())
  const must = lower.filter(tag => !tag.startsWith('!'))
  const mustNot = lower.filter(tag => tag.startsWith('!')).map(tag => tag.slice(1))
  return tags => {
    const present = new Set(tags.map(tag => tag.toLowerCase()))
    return must.every(tag => present.has(tag)) && !mustNot.some(tag => present.has(tag))
  }
}

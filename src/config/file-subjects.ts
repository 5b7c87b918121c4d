import { text } from '../lib/json/lenient.js'
import { fieldsOf } from '../lib/data/plain-data.js'
import type { ConfigContent } from './read/content.js'
import { listedEntries } from './read/listed-entries.js'
import type { ObjectDefinition } from './types.js'

/** Something that a file describes and that requires a permission to read. */
export type FileSubject =
  | { readonly kind: 'service'; readonly name: string }
  /** A top-level check; `serviceId` is '' for a node check. */
  | { readonly kind: 'check'; readonly serviceId: string }
  /** Policies, roles, tokens and the like. */
  | { readonly kind: 'acl' }
  /** An object that servers declare. A `prefix` stands for all keys below it. */
  | Pick<ObjectDefinition, 'kind' | 'name'>
  /** An external node whose name cannot be read. */
  | { readonly kind: 'any-node' }
  /** Text that could describe any service or check: it cannot be parsed, or a top-level key is wrong. */
  | { readonly kind: 'unknown' }
  /**
   * Text that has not been matched to the schema: a comment, a file that is invalid, or one that has changed since it
   * was loaded. It may hold the name and value of any key.
   */
  | { readonly kind: 'unchecked' }

const unknown: FileSubject = { kind: 'unknown' }
const anyNode: readonly FileSubject[] = [{ kind: 'any-node' }, unknown]

/** Returns what a text may declare, if its structure is unknown. */
export const possibleObjects = (text: string): readonly FileSubject[] => [
  { kind: 'unchecked' },
  ...(/\bnodes["']?\s*[:={[]/i.test(text) ? anyNode : []),
]

/** An external node, and the services on it. */
function subjectsOfNode(item: unknown): readonly FileSubject[] {
  const { name, services = [] } = fieldsOf(item)
  if (typeof name !== 'string' || !Array.isArray(services)) return anyNode
  const contents = listedEntries(fieldsOf(item)).flatMap(({ kind, item: service }): FileSubject | [] => {
    const { name: serviceName } = fieldsOf(service)
    return kind !== 'service' ? [] : typeof serviceName === 'string' ? { kind, name: serviceName } : unknown
  })
  return [{ kind: 'node', name }, ...contents]
}

/** The keys that an entry of `kv` or a watch names. A watch ignores a leading slash. */
function keysIn(item: unknown): readonly FileSubject[] {
  const { key, prefix } = fieldsOf(item)
  return [
    ...(typeof key === 'string' ? [{ kind: 'key', name: key.replace(/^\//, '') } as const] : []),
    ...(typeof prefix === 'string' ? [{ kind: 'prefix', name: prefix.replace(/^\//, '') } as const] : []),
  ]
}

/** Returns what a file's content describes, whether or not it is valid. */
export function subjectsOf(content: ConfigContent): readonly FileSubject[] {
  const { ok, written, diagnostics } = content
  const entries = listedEntries(written).flatMap(({ kind, item }): FileSubject | readonly FileSubject[] => {
    const { name, service, service_id: serviceId = '' } = fieldsOf(item)
    if (kind === 'kv') return keysIn(item).length > 0 ? keysIn(item) : { kind: 'prefix', name: '' }
    if (kind === 'prepared_queries') return { kind: 'query', name: text(name) }
    if (kind === 'nodes') return subjectsOfNode(item)
    if (kind === 'service') return typeof name === 'string' ? { kind, name } : unknown
    if (kind === 'check') return typeof serviceId === 'string' ? { kind, serviceId } : unknown
    return typeof service === 'string' ? { kind: 'service', name: service } : keysIn(item)
  })
  const isUnclear =
    !ok
    && diagnostics.some(
      ({ severity, code, key = '' }) =>
        severity === 'error' && (/^(|services|checks|kv)$/.test(key) || (code === 'unknown-key' && !key.includes('.'))),
    )
  const hasAcl = fieldsOf(written.acl).declared !== undefined
  return [
    ...entries,
    ...(ok ? [] : possibleObjects(content.text)),
    isUnclear ? unknown : undefined,
    hasAcl ? ({ kind: 'acl' } as const) : undefined,
  ].filter(subject => subject !== undefined)
}

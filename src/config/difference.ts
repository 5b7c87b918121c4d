import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { grouped } from '../lib/data/grouped.js'
import type { ChangeOf, Declared, DeclaredChange, DeclaredWatch, Origin } from './types.js'

type Comparable = Pick<Declared, 'services' | 'checks'>
  & Partial<Pick<Declared, 'access' | 'templates' | 'watches' | 'objects'>>

const none: ReadonlyMap<string, never> = new Map<string, never>()

/**
 * Returns the changes from one set of declarations to another, ignoring positions in files. They can be applied in
 * order: checks are removed before their services and added after them.
 */
export function difference(before: Comparable, after: Comparable): readonly DeclaredChange[] {
  const services = mapDifference(before.services, after.services, id => ['service', id] as const)
  const checks = mapDifference(before.checks, after.checks, id => ['check', id] as const)
  return [
    ...checks.filter(({ op }) => op === 'remove'),
    ...services,
    ...checks.filter(({ op }) => op !== 'remove'),
    ...mapDifference(before.templates ?? none, after.templates ?? none, id => ['template', id] as const),
    ...watchDifference(before.watches ?? [], after.watches ?? []),
    ...namedDifference(before.access ?? none, after.access ?? none),
    ...namedDifference(before.objects ?? none, after.objects ?? none),
  ]
}

/** The position of the entry after a change, or before its removal. */
export const originOfChange = (change: DeclaredChange): Origin =>
  (change.op === 'remove' ? change.before : change.declared).origin

/** Lists the removals first. */
function mapDifference<Kind, Entry extends { readonly definition: unknown }>(
  before: ReadonlyMap<string, Entry>,
  after: ReadonlyMap<string, Entry>,
  nameOf: (key: string, entry: Entry) => readonly [kind: Kind, id: string],
): readonly ChangeOf<Kind, Entry>[] {
  const changes: ChangeOf<Kind, Entry>[] = []
  if (before === after) return changes
  // `forEach` is the only iteration that does not allocate a pair for each entry.
  before.forEach((old, key) => {
    if (after.has(key)) return
    const [kind, id] = nameOf(key, old)
    changes.push({ kind, op: 'remove', id, before: old })
  })
  after.forEach((declared, key) => {
    const old = before.get(key)
    if (old !== undefined && same(old, declared)) return
    const [kind, id] = nameOf(key, declared)
    changes.push(
      old === undefined ? { kind, op: 'add', id, declared } : { kind, op: 'change', id, declared, before: old },
    )
  })
  return changes
}

/**
 * A watch has no ID, so a change names its type. A new watch that replaces one of the same type in the same file counts
 * as changed.
 */
function watchDifference(before: Declared['watches'], after: Declared['watches']): readonly DeclaredChange[] {
  if (before === after) return []
  const notIn = (watches: Declared['watches'], others: Declared['watches']): DeclaredWatch[] => {
    const known = new Set(others.map(({ written }) => JSON.stringify(written)))
    return watches.filter(({ written }) => !known.has(JSON.stringify(written)))
  }
  const typeOf = ({ written }: DeclaredWatch): string => String(written.type)
  const slotOf = (watch: DeclaredWatch): string => `${typeOf(watch)} ${path.basename(watch.origin.file)}`
  const removed = grouped(notIn(before, after), slotOf)
  const changes = notIn(after, before).map((declared): DeclaredChange => {
    const isChanged = removed.get(slotOf(declared))?.shift() !== undefined
    return { kind: 'watch', op: isChanged ? 'change' : 'add', id: typeOf(declared), declared }
  })
  for (const old of [...removed.values()].flat())
    changes.push({ kind: 'watch', op: 'remove', id: typeOf(old), before: old })
  return changes
}

/** Diffs what servers declare. The order does not matter, since objects refer to each other by name. */
export function namedDifference<
  Entry extends { readonly definition: { readonly kind: string; readonly name: string } },
>(
  before: ReadonlyMap<string, Entry>,
  after: ReadonlyMap<string, Entry>,
): readonly ChangeOf<Entry['definition']['kind'], Entry>[] {
  return mapDifference(before, after, (_key, { definition }) => [definition.kind, definition.name])
}

const same = (a: { readonly definition: unknown }, b: { readonly definition: unknown }): boolean =>
  a === b || a.definition === b.definition || isDeepStrictEqual(a.definition, b.definition)

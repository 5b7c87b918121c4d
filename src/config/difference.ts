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
  const changes: DeclaredChange[] = []
  if (before.checks !== after.checks) {
    for (const [id, old] of before.checks)
      if (!after.checks.has(id)) changes.push({ kind: 'check', op: 'remove', id, before: old })
  }
  if (before.services !== after.services) {
    // `forEach` is the only iteration that does not allocate a pair for each entry.
    before.services.forEach((old, id) => {
      if (!after.services.has(id)) changes.push({ kind: 'service', op: 'remove', id, before: old })
    })
  }
  if (before.services !== after.services) {
    after.services.forEach((declared, id) => {
      const old = before.services.get(id)
      if (old === undefined) changes.push({ kind: 'service', op: 'add', id, declared })
      else if (!same(old, declared)) changes.push({ kind: 'service', op: 'change', id, declared, before: old })
    })
  }
  if (before.checks !== after.checks) {
    after.checks.forEach((declared, id) => {
      const old = before.checks.get(id)
      if (old === undefined) changes.push({ kind: 'check', op: 'add', id, declared })
      else if (!same(old, declared)) changes.push({ kind: 'check', op: 'change', id, declared, before: old })
    })
  }
  return [
    ...changes,
    ...templateDifference(before.templates ?? none, after.templates ?? none),
    ...watchDifference(before.watches ?? [], after.watches ?? []),
    ...namedDifference(before.access ?? none, after.access ?? none),
    ...namedDifference(before.objects ?? none, after.objects ?? none),
  ]
}

/** The position of the entry after a change, or before its removal. */
export const originOfChange = (change: DeclaredChange): Origin =>
  (change.op === 'remove' ? change.before : change.declared).origin

function templateDifference(before: Declared['templates'], after: Declared['templates']): readonly DeclaredChange[] {
  const changes: DeclaredChange[] = []
  if (before === after) return changes
  for (const [id, old] of before) if (!after.has(id)) changes.push({ kind: 'template', op: 'remove', id, before: old })
  for (const [id, declared] of after) {
    const old = before.get(id)
    if (old === undefined) changes.push({ kind: 'template', op: 'add', id, declared })
    else if (!same(old, declared)) changes.push({ kind: 'template', op: 'change', id, declared, before: old })
  }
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
  const changes: ChangeOf<Entry['definition']['kind'], Entry>[] = []
  if (before === after) return changes
  for (const [key, old] of before)
    if (!after.has(key)) changes.push({ kind: old.definition.kind, op: 'remove', id: old.definition.name, before: old })
  for (const [key, declared] of after) {
    const { kind, name: id } = declared.definition
    const old = before.get(key)
    if (old === undefined) changes.push({ kind, op: 'add', id, declared })
    else if (!same(old, declared)) changes.push({ kind, op: 'change', id, declared, before: old })
  }
  return changes
}

const same = (a: { readonly definition: unknown }, b: { readonly definition: unknown }): boolean =>
  a === b || a.definition === b.definition || isDeepStrictEqual(a.definition, b.definition)

import { isDeepStrictEqual } from 'node:util'
import { isObject } from '../../lib/data/plain-data.js'
import { configKeys, type KeyNode } from '../../generated/keys.js'
import type { KeyDiagnostic } from './key-diagnostic.js'
import { dotted, findKey, nodeAt, type Path } from './keys.js'

/** Warnings about keys that are valid but may not do what the user expects. */
export interface KeyNotes {
  readonly findings: readonly KeyDiagnostic[]
  /** Values that name a file that should exist. */
  readonly files: readonly { readonly path: Path; readonly file: string }[]
}

const noneCreated: ReadonlySet<string> = new Set()
const none: KeyNotes = { findings: [], files: [] }

/**
 * Returns warnings for deprecated keys and keys without effect (unless set to what happens anyway), and the files that
 * a normalized config references. `created` lists the dotted paths that legacy keys were moved to; those are reported
 * at their original position.
 */
export function keyNotes(
  value: Readonly<Record<string, unknown>>,
  created: ReadonlySet<string> = noneCreated,
): KeyNotes {
  const notes = { findings: [] as KeyDiagnostic[], files: [] as { path: Path; file: string }[] }
  visit(value, configKeys, [], false, { ...notes, created })
  return notes.findings.length + notes.files.length === 0 ? none : notes
}

interface Notes {
  readonly findings: KeyDiagnostic[]
  readonly files: { path: Path; file: string }[]
  readonly created: ReadonlySet<string>
}

function visit(value: unknown, node: KeyNode, path: Path, isReported: boolean, notes: Notes): void {
  if (typeof value !== 'object' || value === null) {
    if (!isReported && node.namesFile === true && typeof value === 'string' && value !== '')
      notes.files.push({ path, file: value })
    return
  }
  if (Array.isArray(value)) {
    const { item } = node
    if (item?.keys !== undefined)
      value.forEach((element, i) => {
        visit(element, item, [...path, i], isReported, notes)
      })
    return
  }
  if (node.keys === undefined) return
  for (const key in value) {
    const found = findKey(node, key)?.node
    if (found === undefined) continue
    const here = [...path, key]
    const member = (value as Readonly<Record<string, unknown>>)[key]
    const hasNoEffect = !isReported && found.noEffect !== undefined && !isInert(member, found)
    if (hasNoEffect && !notes.created.has(dotted(here))) notes.findings.push(withoutEffect(here, found.noEffect ?? ''))
    else if (found.deprecated !== undefined && found.aliasOf === undefined)
      notes.findings.push(deprecated(here, found.deprecated))
    visit(member, found, here, isReported || hasNoEffect, notes)
  }
}

/**
 * Returns why the value at a path has no effect. Returns undefined if it has one, or if it matches what happens anyway.
 */
export function noEffectReason(path: Path, value: unknown): string | undefined {
  const nodes = path.map((_, i) => nodeAt(path.slice(0, i + 1)))
  const last = nodes.at(-1)
  return last === undefined || isInert(value, last)
    ? undefined
    : nodes.find(node => node?.noEffect !== undefined)?.noEffect
}

/** Whether a value matches what happens anyway. */
function isInert(value: unknown, node: KeyNode): boolean {
  if (node.keys !== undefined && isObject(value)) {
    return Object.entries(value).every(([key, member]) => {
      const found = findKey(node, key)?.node
      return found !== undefined && isInert(member, found)
    })
  }
  if (node.kind === 'map' && node.default !== undefined && value !== null && typeof value === 'object') {
    return Object.entries(value).every(([key, member]) => key === 'enabled' && member === false)
  }
  return node.default !== undefined && isDeepStrictEqual(value, node.default)
}

export const withoutEffect = (path: Path, reason: string): KeyDiagnostic => ({
  path,
  pointsAt: 'key',
  severity: 'warning',
  code: 'no-effect',
  message: `${JSON.stringify(dotted(path))} has no effect in this version${reason === '' ? '' : `: ${reason}`}`,
})

const deprecated = (path: Path, use: string): KeyDiagnostic => ({
  path,
  pointsAt: 'key',
  severity: 'warning',
  code: 'deprecated-key',
  message: `${JSON.stringify(String(path.at(-1)))} is deprecated`,
  hint: use,
})

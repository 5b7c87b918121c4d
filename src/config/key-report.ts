import { grouped } from '../lib/data/grouped.js'
import { tryReadFile } from '../lib/fs/try-read-file.js'
import { configKeys, type KeyNode } from '../generated/keys.js'
import type { KeyDiagnostic } from './read/key-diagnostic.js'
import { keyNotes } from './read/key-notes.js'
import { dotted, findKey, listKeys, type Path } from './read/keys.js'
import { formatOf } from './read/listing.js'
import { normalize } from './read/normalize.js'
import { parseDocument } from './read/syntax/index.js'
import type { Diagnostic, Origin } from './types.js'
import { validatePaths, type ConfigLoadOptions } from './validate.js'

/**
 * The status of a key: `kept` works as written, `respelled` works but is deprecated, `idle` has no effect, and
 * `refused` must be fixed before the files can be used.
 */
export type KeyStatus = 'kept' | 'respelled' | 'idle' | 'refused'

export interface ClassifiedKey {
  /** Dotted path without list indexes: `service.checks.http`. */
  readonly key: string
  readonly status: KeyStatus
  /** The reason and what to write instead; empty for a key that works as written. */
  readonly notes: readonly Diagnostic[]
  readonly at: Origin
}

/** All keys of a set of files, and the diagnostics that concern no key. */
export interface KeyReport {
  readonly keys: readonly ClassifiedKey[]
  readonly others: readonly Diagnostic[]
  readonly files: readonly string[]
}

/**
 * Classifies each key of the config files and attaches its `validate` diagnostics. Keys whose diagnostics were cut off
 * by the display limit are still classified.
 */
export function classifyKeys(paths: readonly string[], options: Pick<ConfigLoadOptions, 'expandFrom'> = {}): KeyReport {
  const { diagnostics, files } = validatePaths(paths, options)
  const byFile = grouped(diagnostics, ({ at }) => at?.file)
  const keys = files.flatMap(file => keysOf(file, byFile.get(file) ?? []))
  const attached = new Set(keys.flatMap(({ notes }) => notes))
  return { keys, others: diagnostics.filter(diagnostic => !attached.has(diagnostic)), files }
}

/** Classifies the keys of one file, given its diagnostics. */
function keysOf(file: string, diagnostics: readonly Diagnostic[]): readonly ClassifiedKey[] {
  const parsed = parseDocument(file, tryReadFile(file) ?? '', formatOf(file, undefined) ?? 'json', listKeys)
  // The parse error is already among the file's diagnostics.
  if (!parsed.ok) return []
  const { document } = parsed
  const { value, findings, created, originalPath } = normalize(document.value)
  const noted = new Map<string, KeyDiagnostic>()
  for (const finding of [...findings, ...keyNotes(value, created).findings])
    noted.set(dotted(originalPath(finding.path)), finding)
  const keys: ClassifiedKey[] = []
  const visit = ({ value: member, node, path }: Member): void => {
    const key = dotted(path)
    const parts = membersOf(member, node, path)
    const keyDiagnostics = diagnostics.filter(one => one.key === key || (parts.length === 0 && isWithin(one.key, key)))
    const finding = noted.get(key)
    const omitted = keyDiagnostics.length > 0 || finding === undefined ? [] : [finding]
    const notes = [
      ...keyDiagnostics,
      ...omitted.map(one => ({ ...one, key, at: { file, ...document.locate(path, one.pointsAt) } })),
    ]
    const status = statusOf(notes)
    const isLeaf = parts.length === 0 || status === 'refused' || status === 'idle'
    if (isLeaf || notes.length > 0)
      keys.push({
        key: dotted(path.filter(step => typeof step === 'string')),
        status,
        notes,
        at: { file, ...document.locate(path, 'key') },
      })
    if (!isLeaf) for (const part of parts) visit(part)
  }
  for (const part of membersOf(document.value, configKeys, [])) visit(part)
  return keys
}

/** Whether `part` is inside the value of `key`, as `retry_join[0]` is. */
const isWithin = (part: string | undefined, key: string): boolean =>
  part !== undefined && part.startsWith(key) && /^[.[]/.test(part.slice(key.length))

interface Member {
  readonly value: unknown
  readonly node: KeyNode | undefined
  readonly path: Path
}

/** Returns the members of a value that the schemas know by name. Maps and lists of scalars count as one value. */
function membersOf(value: unknown, node: KeyNode | undefined, path: Path): readonly Member[] {
  if (typeof value !== 'object' || value === null || node === undefined) return []
  const object = node.kind === 'list' ? node.item : node
  if (Array.isArray(value))
    return object?.keys === undefined
      ? []
      : value.map((item: unknown, i) => ({ value: item, node: object, path: [...path, i] }))
  if (object?.keys === undefined) return []
  return Object.entries(value).map(([name, member]) => ({
    value: member as unknown,
    node: findKey(object, name)?.node,
    path: [...path, name],
  }))
}

function statusOf(notes: readonly Diagnostic[]): KeyStatus {
  if (notes.some(({ severity }) => severity === 'error')) return 'refused'
  if (notes.some(({ code }) => code === 'no-effect' || code === 'ignored-key')) return 'idle'
  return notes.some(({ code }) => code === 'deprecated-key') ? 'respelled' : 'kept'
}

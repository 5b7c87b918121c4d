import { isDeepStrictEqual } from 'node:util'
import { isObject } from '../../lib/data/plain-data.js'
import { isSecret, quote } from '../read/key-diagnostic.js'
import { dotted, nodeAt, type Path } from '../read/keys.js'
import type { Diagnostic, Origin } from '../types.js'

/** One source of settings, with a function that locates a key in it. */
export interface SettingsSource {
  readonly value: Readonly<Record<string, unknown>>
  /** Undefined for the command line and for defaults. */
  readonly locate?: (path: Path, pointsAt?: 'key' | 'value') => Origin
}

export interface Merged {
  readonly value: Readonly<Record<string, unknown>>
  /**
   * Returns the position of the winning value for a dotted key, such as `recursors[1]` or `acl.declared.roles[1].name`.
   * Undefined if it did not come from a file.
   */
  origin(key: string, pointsAt?: 'key' | 'value'): Origin | undefined
  /** Warnings for scalar values on which two files conflict. */
  readonly conflicts: readonly Diagnostic[]
}

interface Assignment {
  readonly source: SettingsSource
  readonly path: Path
}
interface State {
  readonly assignments: Map<string, Assignment>
  readonly conflicts: Diagnostic[]
}

/**
 * Merges sources in order, with later ones taking precedence: scalars replace, lists are concatenated, and objects and
 * maps are merged by key.
 */
export function merge(sources: readonly SettingsSource[]): Merged {
  const state: State = { assignments: new Map(), conflicts: [] }
  const value: Record<string, unknown> = {}
  for (const source of sources) mergeObject(value, source.value, [], source, state)
  return {
    value,
    conflicts: state.conflicts,
    origin: (key, pointsAt) => {
      const assignment = state.assignments.get(key) ?? insideElement(key, state)
      return assignment?.source.locate?.(assignment.path, pointsAt)
    },
  }
}

/** A value inside a list element has the same source as the element. */
function insideElement(key: string, { assignments }: State): Assignment | undefined {
  const end = key.indexOf(']') + 1
  const element = assignments.get(key.slice(0, end))
  if (element === undefined) return undefined
  const steps = [...key.slice(end).matchAll(/\.([^.[]+)|\[(\d+)\]/g)]
  const inside = steps.map(([, name, index]) => name ?? Number(index))
  return { source: element.source, path: [...element.path, ...inside] }
}

function mergeObject(
  into: Record<string, unknown>,
  from: Readonly<Record<string, unknown>>,
  path: Path,
  source: SettingsSource,
  state: State,
): void {
  for (const [key, value] of Object.entries(from)) {
    const here = [...path, key]
    const before = Object.hasOwn(into, key) ? into[key] : undefined
    if (isObject(value)) {
      const target: Record<string, unknown> = isObject(before) ? before : {}
      into[key] = target
      if (before === undefined) state.assignments.set(dotted(here), { source, path: here })
      mergeObject(target, value, here, source, state)
    } else if (Array.isArray(value)) {
      // The list belongs to the merge, so it can grow in place instead of being copied for each file.
      const list = Array.isArray(before) ? (before as unknown[]) : []
      value.forEach((_, i) => state.assignments.set(dotted([...here, list.length + i]), { source, path: [...here, i] }))
      for (const element of value as unknown[]) list.push(element)
      into[key] = list
      state.assignments.set(dotted(here), { source, path: here })
    } else {
      if (before !== undefined && !isDeepStrictEqual(before, value)) reportConflict(here, before, value, source, state)
      into[key] = value
      state.assignments.set(dotted(here), { source, path: here })
    }
  }
}

/** Only files can conflict, since flags are meant to override. Keys that have no effect are not compared. */
function reportConflict(path: Path, before: unknown, value: unknown, source: SettingsSource, state: State): void {
  const key = dotted(path)
  const loser = state.assignments.get(key)
  const other = loser?.source.locate?.(loser.path)
  const at = source.locate?.(path)
  if (
    other === undefined
    || at === undefined
    || other.file === at.file
    || path.some((_, i) => nodeAt(path.slice(0, i + 1))?.noEffect !== undefined)
  )
    return
  state.conflicts.push({
    severity: 'warning',
    code: 'conflicting-setting',
    at,
    other,
    key,
    message: `${quote(key)} is ${formatValue(key, value)} here and ${formatValue(key, before)} at ${other.file}:${other.line}:${other.column}; the later file, ${at.file}, wins`,
    hint: 'keep one of them',
  })
}

const formatValue = (key: string, value: unknown): string => (isSecret(key) ? 'hidden' : JSON.stringify(value))

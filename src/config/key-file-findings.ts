import path from 'node:path'
import { keySourceOf, listKeyFiles } from './key-files.js'
import { maxShown } from './read/diagnostic-limit.js'
import { quote } from './read/key-diagnostic.js'
import type { Settings } from './settings.js'
import type { DeclaredEntries, Diagnostic, Origin } from './types.js'

const notChecked = 'its keys were not checked; a relative path starts at the directory of the configuration file'

/** The files and directories that `kv` names. */
export const keySourcePaths = (objects: DeclaredEntries['objects']): readonly string[] =>
  [...objects.values()].flatMap(({ definition }) => keySourceOf(definition, 0)?.path ?? [])

/** Removes the warnings about skipped files that hold the value of a key. */
export function withoutKeyFiles(
  skipped: readonly Diagnostic[],
  objects: DeclaredEntries['objects'],
): readonly Diagnostic[] {
  if (skipped.length === 0) return skipped
  const files = new Set(keySourcePaths(objects))
  return skipped.filter(({ at }) => !files.has(path.resolve(at?.file ?? '')))
}

/**
 * Checks the files and directories that `kv` names. One that is absent or not readable is a warning, because `validate`
 * also runs in CI.
 */
export function keyFileFindings(objects: DeclaredEntries['objects'], { limits }: Settings): readonly Diagnostic[] {
  const declaredAt = new Map<string, Origin>()
  for (const { definition, origin } of objects.values())
    if (definition.kind === 'key') declaredAt.set(definition.name, origin)
  return [...objects.values()].flatMap(({ definition, origin: at }) => {
    const source = keySourceOf(definition, limits.kvMaxValueSize)
    if (source === undefined) return []
    const found: Diagnostic[] = []
    for (const entry of listKeyFiles(source)) {
      if (entry.type === 'error') {
        const { code, reason: message } = entry
        const advice =
          code === 'bad-file'
            ? ({ severity: 'error', hint: 'correct or remove it' } as const)
            : ({ severity: 'warning', hint: notChecked } as const)
        found.push({ ...advice, code, at, message })
      }
      if (entry.type !== 'file' || !source.isDirectory) continue
      const key = source.prefix + entry.name
      const other = declaredAt.get(key)
      if (other === undefined) declaredAt.set(key, at)
      else {
        const message = `the key ${quote(key)} is declared twice: at ${other.file}:${other.line}:${other.column} and by ${entry.path}`
        found.push({ severity: 'error', code: 'duplicate-id', at, other, message, hint: 'keep one of them' })
      }
    }
    return found.sort((a, b) => a.severity.localeCompare(b.severity)).slice(0, maxShown)
  })
}

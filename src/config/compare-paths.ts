import { createHash } from 'node:crypto'
import { difference } from './difference.js'
import { keyFileFindings } from './key-file-findings.js'
import { keySourceOf, listKeyFiles } from './key-files.js'
import { readKeyFile } from './read-key-file.js'
import { maskExpanded } from './read/mask-diagnostics.js'
import { maskedRestarts, settingsDifference } from './setting-keys.js'
import type { ConfigLoad } from './source.js'
import type { ConfigPlan, Declared, DeclaredObject, Diagnostic } from './types.js'
import { loadOnce, type ConfigLoadOptions } from './validate.js'

/** The largest value that etcd accepts. A file above the configured limit is reported as an error. */
const maxValueSize = 10 * 2 ** 20

/**
 * Returns what an agent that runs on one directory or file would change if it got the other one instead. `load` is that
 * of the new one, with the secrets of both.
 */
export function comparePaths(
  oldPath: string,
  newPath: string,
  options: ConfigLoadOptions,
): { readonly plan: ConfigPlan; readonly load: ConfigLoad } {
  const [before, after] = [loadOnce([oldPath], options), loadOnce([newPath], options)]
  const { secrets, settings } = after
  for (const form of before.secrets.forms) secrets.add(form)
  const diagnostics = [
    ...oldDiagnostics(oldPath, before),
    ...after.diagnostics,
    ...maskExpanded(settings === undefined ? [] : keyFileFindings(after.declared, settings), secrets),
  ]
  const { live = [], needsRestart = [] } =
    (before.settings && settings && settingsDifference(before.settings, settings, after.settingOrigin)) ?? {}
  // What seems to be removed may be in an invalid file, and an agent would retain it.
  const mayRemove = !after.diagnostics.some(isError)
  const changes = difference(withKeyContents(before), withKeyContents(after)).filter(
    ({ op }) => mayRemove || op !== 'remove',
  )
  return {
    plan: { changes, settings: live, needsRestart: maskedRestarts(needsRestart, secrets), diagnostics },
    load: after,
  }
}

const isError = ({ severity }: Diagnostic): boolean => severity === 'error'

/** An invalid file in the old configuration is no error, since the change may be its fix. An unreadable one is. */
function oldDiagnostics(path: string, { diagnostics, files }: ConfigLoad): readonly Diagnostic[] {
  const readable = new Set(files.filter(({ hash }) => hash !== '').map(file => file.path))
  const errors = diagnostics.filter(isError)
  const unreadable = errors.filter(({ at }) => !readable.has(at?.file ?? ''))
  const at = errors[0]?.at
  if (unreadable.length > 0 || at === undefined) return unreadable
  const message = `${path} has errors, so the plan does not know what its invalid files declare, and may lack changed settings`
  return [{ severity: 'warning', code: 'invalid-baseline', at, message, hint: `"muster validate ${path}" lists them` }]
}

/** Replaces the paths in `kv`, which differ between two copies of a directory, with a digest of each key's file. */
function withKeyContents({ declared }: ConfigLoad): Declared {
  const objects = new Map<string, DeclaredObject>()
  for (const [id, object] of declared.objects) {
    const { definition, origin } = object
    const source = keySourceOf(definition, maxValueSize)
    if (source === undefined || (definition.kind !== 'key' && definition.kind !== 'prefix')) {
      objects.set(id, object)
      continue
    }
    const { flags, isInitial } = definition
    const addKey = (name: string, value: string): void => {
      objects.set(`key/${name}`, { origin, definition: { kind: 'key', name, flags, isInitial, content: { value } } })
    }
    if (definition.kind === 'key') addKey(definition.name, '')
    else objects.set(id, { origin, definition: { ...definition, directory: '' } })
    for (const entry of listKeyFiles(source)) {
      const read = entry.type === 'file' ? readKeyFile(source, entry.name) : undefined
      if (Buffer.isBuffer(read)) addKey(source.prefix + entry.name, createHash('sha256').update(read).digest('hex'))
    }
  }
  return { ...declared, objects }
}

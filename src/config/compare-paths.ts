import { createHash } from 'node:crypto'
import { basename } from 'node:path'
import { difference } from './difference.js'
import { keyFileFindings } from './key-file-findings.js'
import { keySourceOf, listKeyFiles } from './key-files.js'
import { readKeyFile } from './read-key-file.js'
import { maskExpanded } from './read/mask-diagnostics.js'
import { byReload, changedSettings, maskedRestarts } from './setting-keys.js'
import type { ConfigLoad } from './config-load.js'
import type { ConfigPlan, Declared, DeclaredChange, DeclaredObject, Diagnostic, NeedsRestart } from './types.js'
import { loadOnce, type ConfigLoadOptions } from './validate.js'

/** The largest value that etcd accepts. A file above the configured limit is reported as an error. */
const maxValueSize = 10 * 2 ** 20

export interface PathComparison {
  readonly plan: ConfigPlan
  /** The old and the new value of every changed setting, whether or not it needs a restart. */
  readonly settingValues: readonly NeedsRestart[]
  /** The new configuration, with the secrets of both. */
  readonly load: ConfigLoad
}

/** Returns what an agent that runs on one directory or file would change if it got the other one instead. */
export function comparePaths(oldPath: string, newPath: string, options: ConfigLoadOptions): PathComparison {
  const [before, after] = [loadOnce([oldPath], options), loadOnce([newPath], options)]
  const { secrets, settings } = after
  for (const form of before.secrets.forms) secrets.add(form)
  const diagnostics = [
    ...oldDiagnostics(oldPath, before),
    ...after.diagnostics,
    ...maskExpanded(settings === undefined ? [] : keyFileFindings(after.declared, settings), secrets),
  ]
  const changed = before.settings && settings && changedSettings(before.settings, settings, after.settingOrigin)
  const settingValues = maskedRestarts(changed ?? [], secrets)
  const { live, needsRestart } = byReload(settingValues)
  const changes = difference(withKeyContents(before), withKeyContents(after)).filter(withoutRetained(after))
  return { plan: { changes, settings: live, needsRestart, diagnostics }, settingValues, load: after }
}

/** An agent retains what an emptied file declared. While a file is invalid, anything may have moved into it. */
function withoutRetained({ diagnostics }: ConfigLoad): (change: DeclaredChange) => boolean {
  const hasErrors = diagnostics.some(isError)
  const emptied = diagnostics.flatMap(({ code, at }) => (code === 'empty-file' && at ? basename(at.file) : []))
  return change => change.op !== 'remove' || !(hasErrors || emptied.includes(basename(change.before.origin.file)))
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

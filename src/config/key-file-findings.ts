import { keySourceOf, listKeyFiles } from './key-files.js'
import { PrivateFiles } from './private/private-files.js'
import { readKeyFile } from './read-key-file.js'
import { maxShown } from './read/diagnostic-limit.js'
import { quote } from './read/key-diagnostic.js'
import type { Settings } from './settings.js'
import type { Declared, DeclaredEntries, Diagnostic, ObjectDefinition, Origin } from './types.js'

const notChecked = 'its keys were not checked; a relative path starts at the directory of the configuration file'

const advice = {
  'missing-file': { severity: 'warning', hint: notChecked },
  'unreadable': { severity: 'warning', hint: notChecked },
  'bad-file': { severity: 'error', hint: 'correct or remove it' },
  'private-file': {
    severity: 'error',
    hint: 'move the values to a directory of their own, and check where links lead',
  },
} as const

export const secretValue = {
  cause: "its value contains a secret of the agent's settings and is never published",
  remedy: 'remove the secret from the value, or give the agent another secret',
} as const

/** A value in a config file can come from any file, through `${file:PATH}`. */
export const hasSecretValue = (definition: ObjectDefinition, privateFiles: PrivateFiles): boolean =>
  definition.kind === 'key'
  && 'value' in definition.content
  && privateFiles.hasSecret(Buffer.from(definition.content.value))

/** The files and directories that `kv` names. */
export const keySourcePaths = (objects: DeclaredEntries['objects']): readonly string[] =>
  [...objects.values()].flatMap(({ definition }) => keySourceOf(definition, 0)?.path ?? [])

/**
 * Checks the files and directories that `kv` names. One that is absent or not readable is a warning, because `validate`
 * also runs in CI.
 */
export function keyFileFindings(declared: Declared, settings: Settings): readonly Diagnostic[] {
  const { objects } = declared
  const privateFiles = new PrivateFiles(declared, settings)
  const declaredAt = new Map<string, Origin>()
  for (const { definition, origin } of objects.values())
    if (definition.kind === 'key') declaredAt.set(definition.name, origin)
  return [...objects.values()].flatMap(({ definition, origin: at }): readonly Diagnostic[] => {
    const source = keySourceOf(definition, settings.limits.kvMaxValueSize, privateFiles)
    if (source === undefined) {
      const message = `the key ${quote(definition.name)}: ${secretValue.cause}`
      const finding = { severity: 'error', code: 'private-file', at, message, hint: secretValue.remedy } as const
      return hasSecretValue(definition, privateFiles) ? [finding] : []
    }
    const found: Diagnostic[] = []
    for (const entry of listKeyFiles(source)) {
      const read = entry.type === 'file' ? readKeyFile(source, entry.name) : entry
      if (read !== undefined && 'reason' in read)
        found.push({ ...advice[read.code], code: read.code, at, message: read.reason })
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

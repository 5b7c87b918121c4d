// The valid files that do not run, because agent settings apply together and others have an error.
import type { Diagnostic } from '../../types.js'
import type { ResolvedConflicts } from '../conflicts/resolve-conflicts.js'
import { ifValid, isRejected } from '../versions.js'
import type { SettingsState } from './settings-state.js'

export function heldFiles({ choices, rejections }: ResolvedConflicts, settings: SettingsState): ReadonlySet<string> {
  // A first start fails anyway, and reports only what must be corrected.
  if (settings.running === undefined) return new Set()
  const errors = settings.diagnostics.filter(({ severity }) => severity === 'error')
  const invalid = new Set([...rejections.map(({ path }) => path), ...errors.map(({ at }) => at?.file)])
  const valid = choices.filter(isRejected).filter(({ candidate }) => ifValid(candidate) !== undefined)
  return new Set(valid.map(({ file }) => file.path).filter(path => !invalid.has(path)))
}

export const heldFileWarning = (file: string): Diagnostic => ({
  severity: 'warning',
  code: 'file-held',
  at: { file, line: 1, column: 1 },
  message: 'the change to this file is held back, because agent settings apply together, and others have an error',
  hint: 'fix the other error; this file then applies by itself',
})

// What a start takes over from the settings of the previous process.
import { fieldsOf } from '../../../lib/data/plain-data.js'
import type { Disk } from '../../disk/disk.js'
import type { ConfigContent } from '../../read/content.js'
import { unusableValue } from '../../read/unusable-value.js'
import { hasJoined } from '../../resolve/enrollment.js'
import { insecurePortCode } from '../../resolve/open-ports.js'
import { SettingsReader } from '../../resolve/settings-reader.js'
import type { Diagnostic } from '../../types.js'
import { isRejected, type Choice } from '../versions.js'
import { changedKeys, exposureOf, isUnusable, securityOf, unsafeToStart } from './guards.js'
import { mergeSettings, resolveOn } from './resolve-settings.js'
import type { InheritedSettings, Resolution, RunningSettings, SettingsState, SetupState } from './settings-state.js'
import { isDeployedFile, isInitFile, isSetupFile } from './setup-files.js'

/** Finds out whether `muster init` or `muster join` has set up this machine, and which setup files it had. */
export function inheritSetup(before: SettingsState, present: readonly ConfigContent[], disk: Disk): SetupState {
  const { environment } = disk.process
  if (environment.dev) return before.setup
  const { setup: recorded, setupFiles = [] } = before.inherited ?? {}
  // The previous process may have read a file of `muster init` without having started with it.
  const known = setupFiles.filter(({ file }) => isSetupFile(file, (recorded ?? 'init') === 'init' ? 'init' : 'join'))
  const merged = mergeSettings({ present, missing: known }, disk)
  const history = environment.history?.(new SettingsReader(merged).text('data_dir'))
  const own = present.filter(({ file }) => !isDeployedFile(file, disk.process))
  let { command } = before.setup
  if (recorded === 'init' || [...known, ...own].some(isInitFile)) command = 'init'
  else if (recorded === 'join' || hasJoined(history, merged.value)) command = 'join'
  return { command, files: known.filter(({ file }) => isSetupFile(file, command)) }
}

interface Inheritance {
  readonly running?: RunningSettings | undefined
  readonly errors?: readonly Diagnostic[]
}

/**
 * Returns the settings of the previous process, unless they would undo a change that protects the agent.
 * @param rejected the settings of the current files
 */
export function inheritSettings(
  inherited: InheritedSettings,
  choices: readonly Choice[],
  rejected: Resolution,
  disk: Disk,
): Inheritance {
  const { files, missing } = inherited
  // A reference may no longer resolve.
  if ([...files, ...missing].some(isUnusable)) return {}
  // A start on the previous addresses would look as if the new ones were open. But a rejected file may protect them.
  const isInsecure = rejected.resolved.diagnostics.some(({ code }) => code === insecurePortCode)
  if (isInsecure && !choices.some(isRejected)) return {}
  const merged = mergeSettings({ present: [...files, ...disk.fragments.map(({ content }) => content)], missing }, disk)
  const desired = mergeSettings({ present: withValidEdits(files, choices, rejected), missing: rejected.missing }, disk)
  const exposure = exposureOf(merged.value)
  const changed = [
    ...changedKeys(securityOf(merged.value), securityOf(desired.value)),
    ...changedKeys(fieldsOf(inherited.exposure ?? exposure), exposure),
  ]
  if (changed.length > 0) return { errors: [unsafeToStart(changed)] }
  const { unvalidated: settings, access, diagnostics } = resolveOn(disk, merged)
  if (diagnostics.some(({ severity, code }) => severity === 'error' && code !== unusableValue)) return {}
  return { running: { settings, liveSettings: settings, merged, access, atStart: merged.value } }
}

/** Returns the content of each valid file, and the previous content of each invalid one. */
function withValidEdits(
  previous: readonly ConfigContent[],
  choices: readonly Choice[],
  { resolved }: Resolution,
): readonly ConfigContent[] {
  const errors = resolved.diagnostics.filter(({ severity }) => severity === 'error')
  const invalid = new Set(errors.map(({ at }) => at?.file))
  return choices.flatMap(choice => {
    const { path } = choice.file
    const isValid = !isRejected(choice) && !invalid.has(path)
    return isValid ? choice.candidate.content : (previous.find(({ file }) => file === path) ?? [])
  })
}

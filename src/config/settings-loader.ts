import { isDeepStrictEqual } from 'node:util'
import { fieldsOf } from '../lib/data/plain-data.js'
import type { ParsedFlags } from '../lib/process/flags.js'
import { merge, type Merged, type SettingsSource } from './combine/merge.js'
import type { EntryLimits } from './complete/entries.js'
import { readContent, type ConfigContent } from './read/content.js'
import type { Expansion } from './read/expand.js'
import { devSettings, type FlagSettings } from './read/flag-settings.js'
import { hasJoined } from './resolve/enrollment.js'
import { resolve, type Environment, type ResolvedSettings } from './resolve/index.js'
import { SettingsReader } from './resolve/settings-reader.js'
import type { Settings } from './settings.js'
import type { Declared, Diagnostic } from './types.js'
import {
  changedKeys,
  exposureOf,
  hasInvalidSettings,
  lacksKeys,
  mayHideSettings,
  securityOf,
  settingsBlockedBy,
  unsafeToStart,
} from './fallback/settings-guards.js'
import type { PreviousSettings, Setup } from './fallback/previous-settings.js'
import {
  currentPath,
  isInitFile,
  isSetupFile,
  retainedSettings,
  retainedWarning,
  setupFilesIn,
} from './fallback/setup-files.js'
import { fallBack } from './fallback/choose-versions.js'
import type { VersionChoice } from './fallback/version-choice.js'
import type { TrackedFile } from './fallback/tracked-file.js'
import { untilRestart } from './until-restart.js'

export interface RunningSettings {
  readonly settings: Settings
  /** See `ConfigLoad.liveSettings`. */
  readonly liveSettings: Settings
  readonly access: Declared['access']
  readonly merged: Merged
  /** The written settings that the agent started with. */
  readonly atStart: Merged['value']
}

export interface LoadedSettings {
  /** Undefined if the agent may not start. */
  readonly running: RunningSettings | undefined
  /** Whether the files hold settings that are not applied. */
  readonly isRejected: boolean
  /** The blank file that holds the removal of a setting. */
  readonly heldBy?: string | undefined
  /** Whether the newest files enable scripts. */
  readonly scriptsEnabled: boolean
  readonly diagnostics: readonly Diagnostic[]
  /** Set if the files hold a complete, valid configuration that differs from the running one. */
  readonly record?: PreviousSettings | undefined
}

interface SettingsLoaderDeps {
  readonly paths: readonly string[]
  readonly flags: ParsedFlags
  readonly flagSettings: FlagSettings
  /** The values of `-hcl`. */
  readonly fragments: readonly TrackedFile[]
  readonly environment: Environment
  readonly expansion: Expansion | undefined
  readonly isRestart: boolean
  /** Returns what an earlier process recorded. */
  readonly previous: () => PreviousSettings | undefined
}

interface Attempt {
  readonly contents: readonly ConfigContent[]
  readonly missing: readonly ConfigContent[]
  readonly resolved: ResolvedSettings
  /** Resolved without the changes that need a restart. */
  readonly live: ResolvedSettings
  readonly merged: Merged
}

/**
 * Applies agent settings all or nothing. While any are invalid or unknown, those of the last complete configuration
 * stay in force, also across a restart.
 */
export class SettingsLoader {
  readonly #deps: SettingsLoaderDeps
  #attempt: Attempt | undefined
  /** Decided at the start, so that a file of `muster init` that never ran can be removed again. */
  #setup: Setup = 'none'
  /** The setup files of the last valid configuration, including the missing ones. */
  #setupFiles: readonly ConfigContent[] = []

  constructor(deps: SettingsLoaderDeps) {
    this.#deps = deps
  }

  /** Returns a loader whose loads do not affect this one. */
  fork(fragments: readonly TrackedFile[]): SettingsLoader {
    const copy = new SettingsLoader({ ...this.#deps, fragments })
    copy.#attempt = this.#attempt
    copy.#setup = this.#setup
    copy.#setupFiles = this.#setupFiles
    return copy
  }

  /**
   * Moves the choices of files with rejected settings to their fallbacks.
   * @param before undefined at a start
   * @param holder a blank file that counts as unreadable if a setting is gone
   */
  load(
    choices: readonly VersionChoice[],
    limits: EntryLimits,
    before: RunningSettings | undefined,
    holder: string | undefined,
  ): LoadedSettings {
    const contents = chosenContents(choices)
    if (before === undefined) this.#restoreSetup(contents)
    const missing = this.#missingFrom(choices.map(({ content }) => content))
    const loaded = this.#load(choices, limits, before, holder, missing)
    if (missing.length === 0) return loaded
    const dataDir = loaded.running?.liveSettings.dataDir
    const notices =
      dataDir === undefined
        ? missing.flatMap(({ diagnostics }) => diagnostics)
        : this.#sources(contents, missing).retained.map(one => retainedWarning(one, dataDir))
    return { ...loaded, diagnostics: [...loaded.diagnostics, ...notices] }
  }

  #load(
    choices: readonly VersionChoice[],
    limits: EntryLimits,
    before: RunningSettings | undefined,
    holder: string | undefined,
    missing: readonly ConfigContent[],
  ): LoadedSettings {
    const { flagSettings, fragments } = this.#deps
    const { contents, resolved, live, merged } = this.#resolve(chosenContents(choices), missing, before)
    const { settings, diagnostics } = resolved
    const scriptsEnabled =
      merged.value.enable_script_checks === true || merged.value.enable_local_script_checks === true
    const hasBadFlags =
      flagSettings.diagnostics.some(({ severity }) => severity === 'error')
      || fragments.some(({ candidate }) => !candidate.ok)
    const isValid =
      settings !== undefined && !hasBadFlags && !choices.some(hasRejectedSettings) && !missing.some(isUnusable)
    const heldBy = holder !== undefined && this.#dropsSettings(merged, before) ? holder : undefined
    const unknown = choices.find(mayHideSettings)?.file.path ?? heldBy
    // An invalid file prevents a first start anyway, and the other files' settings help to report all errors.
    if (isValid && (unknown === undefined || (before === undefined && !this.#deps.isRestart))) {
      const running = {
        settings: reuse(before?.settings, settings),
        liveSettings: reuse(before?.liveSettings, live.unvalidated),
        access: live.access,
        merged,
        atStart: before?.atStart ?? merged.value,
      }
      const record = before?.merged === merged ? undefined : this.#record(choices, missing, merged)
      if (record !== undefined)
        this.#setupFiles = [...missing, ...contents].filter(({ file }) => isSetupFile(file, this.#setup))
      return { running, isRejected: false, scriptsEnabled, diagnostics, record }
    }
    const { running, errors = [] } =
      before === undefined && !hasBadFlags ? this.#restore(choices, missing, diagnostics) : { running: before }
    if (!isValid) for (const choice of choices) if (hasNewSettings(choice)) fallBack(choice, limits)
    const blockedKeys = isValid && running !== undefined ? changedKeys(running.merged.value, merged.value) : []
    const notice = unknown !== undefined && blockedKeys.length > 0 ? [settingsBlockedBy(unknown, blockedKeys)] : []
    return {
      running: before === undefined ? running : withRevocations(before, live),
      heldBy,
      isRejected: !isValid || blockedKeys.length > 0,
      scriptsEnabled,
      diagnostics: [...diagnostics, ...errors, ...notice],
    }
  }

  /** Returns the running settings while deleted files with settings have not taken effect, since all apply together. */
  postpone(choices: readonly VersionChoice[], deleted: readonly ConfigContent[], last: LoadedSettings): LoadedSettings {
    const contents = [...chosenContents(choices), ...deleted]
    const { live } = this.#resolve(contents, this.#missingFrom(contents), last.running)
    return { ...last, running: last.running && withRevocations(last.running, live), record: undefined }
  }

  #restoreSetup(current: readonly ConfigContent[]): void {
    const { previous, paths, environment } = this.#deps
    if (environment.dev) return
    const record = previous()
    const recorded = this.#contentsOf(setupFilesIn(record).map(one => ({ ...one, path: currentPath(one.path, paths) })))
    // The previous process may have read a file of `muster init` without having started with it.
    const known = recorded.filter(
      ({ file }) => record?.setup === undefined || record.setup === 'init' || isSetupFile(file, 'join'),
    )
    const merged = this.#merge(current, known)
    const history = environment.history?.(new SettingsReader(merged).text('data_dir'))
    if (record?.setup === 'init' || [...known, ...current].some(isInitFile)) this.#setup = 'init'
    else if (record?.setup === 'join' || hasJoined(history, merged.value)) this.#setup = 'join'
    this.#setupFiles = known.filter(({ file }) => isSetupFile(file, this.#setup))
  }

  /** A file that returns blank, as at the start of a copy, is still missing. */
  #missingFrom(contents: readonly (ConfigContent | undefined)[]): readonly ConfigContent[] {
    return this.#setupFiles.filter(({ file }) => !contents.some(one => one?.file === file && !one.blank))
  }

  #dropsSettings({ value }: Merged, before: RunningSettings | undefined): boolean {
    return lacksKeys(value, (before?.merged ?? this.#merge(this.#contentsOf(this.#deps.previous()?.files), [])).value)
  }

  #contentsOf(files: PreviousSettings['files'] = []): readonly ConfigContent[] {
    return files.map(({ path, text, format }) => readContent(path, text, format, this.#deps.expansion))
  }

  /** Returns the settings of the previous process, unless they would undo a change that protects the agent. */
  #restore(
    choices: readonly VersionChoice[],
    missing: readonly ConfigContent[],
    diagnostics: readonly Diagnostic[],
  ): { readonly running?: RunningSettings | undefined; readonly errors?: readonly Diagnostic[] } {
    const { fragments, environment, previous } = this.#deps
    const record = previous()
    if (record === undefined) return {}
    const contents = this.#contentsOf(record.files)
    const missingBefore = this.#contentsOf(record.missing)
    // A reference may no longer resolve.
    if ([...contents, ...missingBefore].some(isUnusable)) return {}
    const merged = this.#merge([...contents, ...fragments.map(({ candidate }) => candidate)], missingBefore)
    const invalid = new Set(diagnostics.map(({ severity, at }) => (severity === 'error' ? at?.file : undefined)))
    const desired = this.#merge(
      choices.flatMap(({ file, content }) =>
        content === file.candidate && !invalid.has(file.path)
          ? content
          : (contents.find(earlier => earlier.file === file.path) ?? []),
      ),
      missing,
    )
    const exposure = exposureOf(merged.value)
    const changed = [
      ...changedKeys(securityOf(merged.value), securityOf(desired.value)),
      ...changedKeys(fieldsOf(record.exposure ?? exposure), exposure),
    ]
    if (changed.length > 0) return { errors: [unsafeToStart(changed)] }
    const { settings, access } = resolve(merged, environment)
    // The cached attempt assumes that the agent starts with the newest files.
    this.#attempt = undefined
    return { running: settings && { settings, liveSettings: settings, merged, access, atStart: merged.value } }
  }

  #record(choices: readonly VersionChoice[], missing: readonly ConfigContent[], merged: Merged): PreviousSettings {
    const files = choices.flatMap(({ file, content }) =>
      content?.settings === undefined || this.#deps.fragments.includes(file) ? [] : { file, content },
    )
    return {
      files: files.map(({ file: { path, format }, content: { text } }) => ({ path, format, text })),
      exposure: exposureOf(merged.value),
      setup: this.#setup,
      missing: missing.map(({ file, text }) => ({ path: file, format: 'json', text })),
    }
  }

  /** Merges and resolves the settings in the given contents. Reuses the previous result if they are unchanged. */
  #resolve(
    contents: readonly ConfigContent[],
    missing: readonly ConfigContent[],
    before: RunningSettings | undefined,
  ): Attempt {
    const relevant = contents.filter(content => content.settings !== undefined)
    const last = this.#attempt
    const isSame = last !== undefined && sameContents(last.contents, relevant) && sameContents(last.missing, missing)
    // An address template that found nothing may find an address now.
    const written = Object.values(last?.resolved.settings?.writtenAddresses ?? {})
    if (isSame && !written.some(({ isPending }) => isPending)) return last
    const merged = this.#merge(relevant, missing)
    const resolved = resolve(merged, this.#deps.environment)
    const value = untilRestart(merged.value, before?.atStart ?? merged.value)
    const live = isDeepStrictEqual(value, merged.value)
      ? resolved
      : resolve({ ...merged, value }, this.#deps.environment)
    this.#attempt = { contents: relevant, missing, merged, resolved, live }
    return this.#attempt
  }

  #merge(contents: readonly ConfigContent[], missing: readonly ConfigContent[]): Merged {
    const { flags, flagSettings } = this.#deps
    const { retained, stated } = this.#sources(contents, missing)
    return merge([{ value: devSettings(flags) }, { value: flagSettings.first }, ...retained, ...stated])
  }

  #sources(contents: readonly ConfigContent[], missing: readonly ConfigContent[]) {
    const { flagSettings, fragments } = this.#deps
    const isFragment = ({ file }: ConfigContent): boolean => fragments.some(({ path }) => path === file)
    const source = (content: ConfigContent): readonly SettingsSource[] =>
      content.settings === undefined
        ? []
        : [{ value: content.settings, locate: (at, pointsAt) => content.locate(at, pointsAt) }]
    const stated = [
      ...contents.filter(content => !isFragment(content)).flatMap(source),
      { value: flagSettings.last },
      ...contents.filter(isFragment).flatMap(source),
    ]
    return { stated, retained: retainedSettings(missing, stated) }
  }
}

const chosenContents = (choices: readonly VersionChoice[]): readonly ConfigContent[] =>
  choices.map(({ file, content }) => content ?? file.candidate)

const sameContents = (a: readonly ConfigContent[], b: readonly ConfigContent[]): boolean =>
  a.length === b.length && a.every((one, i) => one === b[i])

const isUnusable = (content: ConfigContent): boolean => !content.parsed || hasInvalidSettings(content)

const reuse = (before: Settings | undefined, next: Settings): Settings =>
  before !== undefined && isDeepStrictEqual(before, next) ? before : next

/** Applies a valid `acl.declared` by itself if it drops or changes an object, since a revocation must not wait. */
function withRevocations(running: RunningSettings, { access, diagnostics }: ResolvedSettings): RunningSettings {
  const isValid = !diagnostics.some(({ severity, key }) => severity === 'error' && key?.startsWith('acl.declared'))
  const revokes = [...running.access].some(
    ([id, one]) => !isDeepStrictEqual(one.definition, access.get(id)?.definition),
  )
  return isValid && revokes ? { ...running, access } : running
}

const hasRejectedSettings = ({ file: { candidate }, content }: VersionChoice): boolean =>
  content !== candidate && (candidate.settings ?? content?.settings) !== undefined

/** Whether a file's newest content is chosen, has not run yet, and adds, changes or removes settings. */
const hasNewSettings = ({ file, content }: VersionChoice): boolean =>
  content === file.candidate && content !== file.fallback && (content.settings ?? file.fallback?.settings) !== undefined

// From the disk to the agent's settings: they apply together or not at all, and some only at a start.
import { isDeepStrictEqual } from 'node:util'
import { hasWrongType, type Content, type Disk, type DiskChange } from '../disk.js'
import { describe } from '../entries.js'
import { isSetting, settingKeys, type Item, type SettingValues } from '../items.js'
import type { StartRejected } from '../machine.js'
import type { Snapshot } from '../snapshot.js'
import { idsOf } from './files.js'
import { violated } from './violation.js'

const defaults: SettingValues = Object.fromEntries(
  Object.entries(settingKeys).map(([key, { byDefault }]) => [key, byDefault]),
)

const settingsIn = (content: Content | undefined): readonly Item[] => content?.items.filter(isSetting) ?? []

/** An invalid file prevents a restart only if `encrypt` has changed too, or if it has a disabled script check. */
export function verifyRejectedStart({ diagnostics, message }: StartRejected, disk: Disk): void {
  const has = (code: string): boolean => diagnostics.some(diagnostic => diagnostic.code === code)
  if (!has('scripts-disabled') && !(has('security-held') && disk.setup.isInitialized)) violated('start', message)
}

export class SettingRules {
  /** By file: the version that the agent has certainly applied, and all later ones. Undefined means no file. */
  readonly #versions = new Map<string, readonly (Content | undefined)[]>()

  constructor(readonly disk: Disk) {
    for (const [file, content] of disk.enabled) this.#versions.set(file, [content])
  }

  edited({ file, after }: DiskChange): void {
    this.#versions.set(file, [...(this.#versions.get(file) ?? [undefined]), after])
  }

  /** While the agent rejects the settings, it may reject the whole edit of any file that has or had settings. */
  mayReject(file: string, { areSettingsRejected }: Snapshot): boolean {
    return areSettingsRejected && this.#versions.get(file)?.some(content => settingsIn(content).length > 0) === true
  }

  verify(before: Snapshot, now: Snapshot): void {
    for (const [key, { needsRestart }] of Object.entries(settingKeys)) {
      const expected = needsRestart && now.start === undefined ? before.settings[key] : now.configured[key]
      if (now.settings[key] !== expected)
        violated('restart', `${key} is ${String(now.settings[key])} instead of ${String(expected)}`)
    }
    if (now.start === undefined && !isDeepStrictEqual(before.configured, now.configured)) {
      const blocker = now.files.find(file => this.#blocksSettings(file))
      if (blocker !== undefined) violated('all-or-nothing', `settings have changed although ${blocker.name} is invalid`)
      this.verifyMerged(now)
    }
    for (const check of now.declared.checks.values())
      if (check.probe.startsWith('script') && now.settings.enable_local_script_checks !== true)
        if (now.start === undefined && describe(before.declared.checks.get(check.id)) !== describe(check))
          violated('scripts', `${describe(check)} was accepted while scripts are disabled`)
    this.#verifyOutputLimit(now)
    if (now.reload !== undefined || now.start !== undefined) this.#forgetVersions(now)
  }

  /** The settings must be those of one version of each file. */
  verifyMerged(now: Snapshot): void {
    const { disk } = this
    const files = [...this.#versions.keys()].sort((a, b) => (disk.pathOf(a) < disk.pathOf(b) ? -1 : 1))
    const isRetained = (file: string): boolean =>
      disk.isSetupFile(file)
      && !now.files.some(({ name, hash }) => name === file && hash !== '' && !disk.versions.get(hash)?.damage)
    // Every other file wins over a retained setting. A damaged setup file may also have been missing before.
    const layers = [
      ...files.filter(isRetained).map(file => this.#versionsOf(file, now).filter(one => one !== undefined)),
      ...files.map(file => [...this.#versionsOf(file, now), ...(isRetained(file) ? [undefined] : [])]),
    ]
    let possible = [defaults]
    for (const versions of layers) {
      const merged = possible.flatMap(values => versions.map(content => withSettings(values, content)))
      possible = [...new Map(merged.map(values => [JSON.stringify(values), values])).values()]
    }
    if (!possible.some(values => isDeepStrictEqual(values, now.configured)))
      violated('settings', `the agent has ${JSON.stringify(now.configured)}, but expected ${JSON.stringify(possible)}`)
  }

  /** `check_output_max_size` applies to the checks in files at once, but only together with the other settings. */
  #verifyOutputLimit(now: Snapshot): void {
    const limit = now.configured.check_output_max_size
    for (const check of now.declared.checks.values()) {
      if (check.outputMaxSize === limit) continue
      // A check whose removal is delayed or held stays as it was.
      if (idsOf(this.#appliedVersion(check.file, now)).includes(check.id))
        violated('output-limit', `${describe(check)} has the limit ${check.outputMaxSize} instead of ${String(limit)}`)
    }
  }

  /** The versions of a file whose settings may be in force. */
  #versionsOf(file: string, now: Snapshot): readonly (Content | undefined)[] {
    const applied = this.#appliedVersion(file, now)
    if (applied !== undefined) return [applied]
    const isGone = !now.files.some(({ name }) => name === file) && !now.waiting.includes(file)
    if (isGone && !this.disk.isSetupFile(file)) return [undefined]
    return (this.#versions.get(file) ?? []).filter(content => content?.damage === undefined && !hasWrongType(content))
  }

  #appliedVersion(file: string, { files, waiting }: Snapshot): Content | undefined {
    const loaded = files.find(({ name }) => name === file)
    const content = loaded?.state === 'applied' ? this.disk.versions.get(loaded.hash) : undefined
    return content?.damage === undefined && !waiting.includes(file) ? content : undefined
  }

  #forgetVersions(now: Snapshot): void {
    // The agent retains a setup file as it was when all settings were last valid.
    const isValid =
      !now.areSettingsRejected
      && now.waiting.length === 0
      && now.files.every(({ diagnostics }) => diagnostics.length === 0)
    for (const [file, versions] of this.#versions) {
      if (versions.length === 1 || (this.disk.isSetupFile(file) && !isValid)) continue
      const applied = this.#appliedVersion(file, now)
      if (applied !== undefined && applied === versions.at(-1)) this.#versions.set(file, [applied])
    }
  }

  /** Whether a file has an error outside its definitions, or is new and cannot be parsed. */
  #blocksSettings({ hash, state }: Snapshot['files'][number]): boolean {
    const content = this.disk.versions.get(hash)
    if (content?.damage === 'syntax-error') return state === 'refused'
    return content?.damage !== 'empty' && hasWrongType(content)
  }
}

const withSettings = (values: SettingValues, content: Content | undefined): SettingValues => ({
  ...values,
  ...Object.fromEntries(settingsIn(content).map(({ id, value }) => [id, value])),
})

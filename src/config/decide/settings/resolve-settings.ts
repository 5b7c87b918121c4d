import { isDeepStrictEqual } from 'node:util'
import { merge, type Merged, type SettingsSource } from '../../combine/merge.js'
import { isFragment, type Disk } from '../../disk/disk.js'
import type { ConfigContent } from '../../read/content.js'
import { devSettings } from '../../read/flag-settings.js'
import { resolve, type ResolvedSettings } from '../../resolve/index.js'
import { untilRestart } from '../../until-restart.js'
import type { Resolution, SettingsFiles, SettingsState } from './settings-state.js'
import { retainedSettings, type RetainedSettings } from './setup-files.js'

/**
 * Merges and resolves settings. While their files are the same, the previous result stays, so that the edit of a
 * service does not pick up a new address of the machine.
 */
export function resolveSettings(files: SettingsFiles, before: SettingsState, disk: Disk): Resolution {
  const present = files.present.filter(({ settings }) => settings !== undefined)
  const { missing } = files
  const last = before.resolution
  const isSame = last !== undefined && sameContents(last.present, present) && sameContents(last.missing, missing)
  if (isSame && !awaitsAddress(last)) return last
  const merged = mergeSettings({ present, missing }, disk)
  const resolved = resolveOn(disk, merged)
  const value = untilRestart(merged.value, before.running?.atStart ?? merged.value)
  const live = isDeepStrictEqual(value, merged.value) ? resolved : resolveOn(disk, { ...merged, value })
  return { present, missing, merged, resolved, live }
}

const sameContents = (a: readonly ConfigContent[], b: readonly ConfigContent[]): boolean =>
  a.length === b.length && a.every((one, i) => one === b[i])

/** An address template that found nothing may find an address now. */
const awaitsAddress = ({ resolved }: Resolution): boolean =>
  Object.values(resolved.settings?.writtenAddresses ?? {}).some(({ isPending }) => isPending)

export const resolveOn = ({ process, lookup }: Disk, merged: Merged): ResolvedSettings =>
  resolve(merged, { ...process.environment, kindOf: lookup.kindOf })

export function mergeSettings(files: SettingsFiles, disk: Disk): Merged {
  const { flags, flagSettings } = disk.process
  const defaults = [{ value: devSettings(flags) }, { value: flagSettings.first }]
  return merge([...defaults, ...retainedIn(files, disk), ...statedSources(files.present, disk)])
}

/** Returns the settings of missing setup files that are in use. */
export const retainedIn = ({ present, missing }: SettingsFiles, disk: Disk): readonly RetainedSettings[] =>
  retainedSettings(missing, statedSources(present, disk))

/** Flags override files, and `-hcl` overrides flags. */
function statedSources(contents: readonly ConfigContent[], disk: Disk): readonly SettingsSource[] {
  const inFragments = contents.filter(({ file }) => isFragment(disk, file))
  const inFiles = contents.filter(({ file }) => !isFragment(disk, file))
  return [...inFiles.flatMap(sourceOf), { value: disk.process.flagSettings.last }, ...inFragments.flatMap(sourceOf)]
}

const sourceOf = (content: ConfigContent): readonly SettingsSource[] =>
  content.settings === undefined
    ? []
    : [{ value: content.settings, locate: (at, pointsAt) => content.locate(at, pointsAt) }]

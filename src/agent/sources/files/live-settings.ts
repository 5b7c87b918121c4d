import { isDeepStrictEqual } from 'node:util'
import { isObject } from '../../../lib/data/plain-data.js'
import { settingsDifference, type NeedsRestart, type Origin, type Settings } from '../../../config/index.js'

/** The result of applying reloaded settings to the running ones. */
export interface SettingsUpdate {
  /** The running settings with the reloadable changes applied. The same object if nothing changed. */
  readonly settings: Settings
  /** Dotted keys that took effect. */
  readonly live: readonly string[]
  readonly needsRestart: readonly NeedsRestart[]
}

/**
 * Applies the reloadable settings and leaves the rest unchanged until a restart.
 * @param written what a restart would apply
 * @param reloaded the same without the effects of the keys that need a restart
 */
export function applyLiveSettings(
  running: Settings,
  written: Settings,
  origin: (key: string) => Origin | undefined,
  reloaded = written,
): SettingsUpdate {
  const { needsRestart } = settingsDifference(running, written, origin)
  const { live, needsRestart: others } = settingsDifference(running, reloaded, origin)
  if (live.length === 0) return { settings: running, live, needsRestart }
  if (others.length === 0) return { settings: reloaded, live, needsRestart }
  let settings = running
  for (const path of differingPaths(running, reloaded, [])) {
    const trial = withValue(settings, path, valueAt(reloaded, path)) as Settings
    // Try each difference separately, since only `config` knows which settings need a restart.
    if (settingsDifference(settings, trial, () => undefined).needsRestart.length === 0) settings = Object.freeze(trial)
  }
  return { settings, live, needsRestart }
}

/** Returns the deepest paths at which two values differ. Maps with different keys differ as a whole. */
function differingPaths(a: unknown, b: unknown, path: readonly string[]): readonly (readonly string[])[] {
  if (isDeepStrictEqual(a, b)) return []
  if (!isObject(a) || !isObject(b) || !isDeepStrictEqual(Object.keys(a).sort(), Object.keys(b).sort())) return [path]
  return Object.keys(a).flatMap(key => differingPaths(a[key], b[key], [...path, key]))
}

const valueAt = (value: unknown, path: readonly string[]): unknown =>
  path.reduce<unknown>((branch, key) => (isObject(branch) ? branch[key] : undefined), value)

/** Returns a copy with the value at one path replaced. Other branches are shared. */
function withValue(branch: unknown, [key, ...rest]: readonly string[], value: unknown): unknown {
  if (key === undefined || !isObject(branch)) return value
  return { ...branch, [key]: withValue(branch[key], rest, value) }
}

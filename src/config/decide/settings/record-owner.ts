// Which configuration the last valid versions in a data directory belong to. Its config paths identify a configuration.
import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { isInside } from '../../../lib/fs/paths.js'
import { flagValue, type ParsedFlags } from '../../../lib/process/flags.js'
import { configPaths } from '../../agent-flags.js'
import type { LastGood } from '../../source-input.js'
import { removalRecordKey } from '../removals/removal-record.js'
import { previousSettingsKey, readPreviousSettings, type PreviousSettings } from './previous-settings.js'
import { isSetupFile } from './setup-files.js'

const deployDirIn = (flags: ParsedFlags): string => flagValue(flags, 'deploy-dir') ?? ''

/** Has the value of `-deploy-dir` instead of the directories below it, which change with the node name. */
const givenPaths = (flags: ParsedFlags): readonly string[] =>
  [...configPaths(flags), deployDirIn(flags)].filter(one => one !== '')

/** Returns the paths to record. A relative one starts at the data directory, so that both can be moved together. */
export const ownerPaths = (flags: ParsedFlags, dataDir: string): readonly string[] =>
  givenPaths(flags).map(one => (path.isAbsolute(one) ? one : path.relative(dataDir, one)))

export const recordAmong = (stored: readonly LastGood[]): PreviousSettings | undefined =>
  readPreviousSettings(new Map(stored.map(({ path: key, text }) => [key, text])), [], undefined)

/** Whether an agent with the config paths of `flags` has stored these last valid versions in `dataDir`. */
export function isOwnLastGood(stored: readonly LastGood[], flags: ParsedFlags, dataDir: string): boolean {
  const record = recordAmong(stored)
  const current = new Set(givenPaths(flags).map(one => path.resolve(one)))
  if (record?.paths !== undefined)
    return isDeepStrictEqual(new Set(record.paths.map(one => path.resolve(dataDir, one))), current)

  // Earlier releases did not record the paths, so the locations of the files decide.
  const files = [...stored, ...(record?.files ?? [])]
    .filter(({ path: key }) => key !== previousSettingsKey && key !== removalRecordKey)
    .map(file => path.resolve(file.path))
  if (files.length === 0) return flagValue(flags, 'data-dir') !== undefined
  const deployDir = deployDirIn(flags)
  const isDeployed = (file: string): boolean => deployDir !== '' && isInside(deployDir, file)
  return files.every(file => current.has(file) || current.has(path.dirname(file)) || isDeployed(file))
}

/**
 * Returns what an agent may use of the last valid versions of another configuration: the record of the setup files,
 * which belong to the machine, and the versions of those `files` that both configurations have.
 */
export function sharedLastGood(
  stored: readonly LastGood[],
  files: readonly string[],
  dataDir: string,
): readonly LastGood[] {
  const record = recordAmong(stored)
  if (record === undefined) return []
  // The same relative path may have meant a file in another working directory.
  const wasInPaths = (file: string): boolean =>
    record.paths?.some(one => isInside(path.resolve(dataDir, one), file)) ?? true
  const versions = stored.filter(file => files.includes(file.path) && wasInPaths(file.path))
  const setup = { ...record, files: record.files.filter(file => isSetupFile(file.path)) }
  return [...versions, { path: previousSettingsKey, text: JSON.stringify(setup) }]
}

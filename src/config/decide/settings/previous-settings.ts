import path from 'node:path'
import {
  anything,
  ifValid,
  list,
  object,
  oneOf,
  string,
  tryDecodeJson,
  validItems,
} from '../../../lib/json/decoders.js'
import { formatOf } from '../../read/listing.js'
import type { ConfigFormat } from '../../read/syntax/index.js'
import { removalRecordKey } from '../removals/removal-record.js'

/** The record's key among the last valid versions. */
export const previousSettingsKey = '-settings'

const setups = ['none', 'join', 'init'] as const

/** The command that set up a machine. */
export type Setup = (typeof setups)[number]

/** The files with agent settings, in merge order, from the last load in which all settings were valid. */
export interface PreviousSettings {
  readonly files: readonly { readonly path: string; readonly format: ConfigFormat; readonly text: string }[]
  /** The settings that decided who could reach the agent, flags included. Earlier releases did not record them. */
  readonly exposure?: unknown
  /** Earlier releases did not record it. */
  readonly setup?: Setup | undefined
  /** The setup files that were missing. */
  readonly missing?: PreviousSettings['files']
  /** The config paths of the agent, from `ownerPaths`. Earlier releases did not record them. */
  readonly paths?: readonly string[] | undefined
}

const settingsFile = object({ path: string, format: oneOf('json', 'hcl'), text: string })
const settingsRecord = object({
  files: list(settingsFile),
  exposure: anything,
  setup: ifValid(oneOf(...setups)),
  missing: validItems(settingsFile),
  paths: ifValid(list(string)),
})

/**
 * Returns the record in `stored`, or undefined at a first start. Earlier releases persisted only each file's last valid
 * version, which is used if the record is missing.
 * @param roots the paths on the command line
 */
export function readPreviousSettings(
  stored: ReadonlyMap<string, string>,
  roots: readonly string[],
  forced: ConfigFormat | undefined,
): PreviousSettings | undefined {
  if (stored.size === 0) return undefined
  const record = stored.get(previousSettingsKey)
  if (record !== undefined) return tryDecodeJson(settingsRecord, record)
  const rank = (file: string): number =>
    roots.findIndex(root => [path.resolve(file), path.resolve(file, '..')].includes(path.resolve(root)))
  const files = [...stored]
    .filter(([file]) => file !== removalRecordKey)
    .map(([file, text]) => ({ path: file, format: formatOf(file, forced) ?? 'json', text }))
  return { files: files.sort((a, b) => rank(a.path) - rank(b.path) || (a.path < b.path ? -1 : 1)) }
}

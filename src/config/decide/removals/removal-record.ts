import { grouped } from '../../../lib/data/grouped.js'
import { fieldsOf, isString, tryParseJson } from '../../../lib/data/plain-data.js'
import type { ConfigContent } from '../../read/content.js'
import { pastEvent } from '../deployment.js'
import { entryKey } from './declared-entries.js'
import type { EntryState, UnfinishedFiles } from './entry-state.js'

/** The record's key among the last valid versions. */
export const removalRecordKey = '-removals'

/** A previous version of a file, some of whose entries are held. */
export interface HeldVersion {
  readonly content: ConfigContent
  /** The unfinished files that hold each entry, by {@link entryKey}. */
  readonly heldBy: ReadonlyMap<string, readonly string[]>
}

interface RemovalRecord {
  readonly unfinished: UnfinishedFiles
  readonly heldVersions: readonly HeldVersion[]
  readonly settingsHeldBy: string | undefined
}

/** Encodes the unfinished files and the removals that they hold. Returns undefined if there is no such file. */
export function encodeRemovals({ unfinished, removals }: EntryState, settingsHeldBy?: string): string | undefined {
  if (unfinished.size === 0) return undefined
  const paths = (blank: boolean) => [...unfinished].flatMap(([path, { isBlank }]) => (isBlank === blank ? path : []))
  const held = removals.filter(({ state }) => state === 'held')
  const versions = [...grouped(held, ({ declared }) => declared.origin.file)].flatMap(([path, ofFile]) =>
    [...grouped(ofFile, ({ text }) => text)].map(([text, entries]) => ({
      path,
      text,
      heldBy: Object.fromEntries(entries.map(one => [entryKey(one), one.heldBy])),
    })),
  )
  return JSON.stringify({ invalid: paths(false), blank: paths(true), versions, settingsHeldBy })
}

/** Skips the parts of a record that are damaged. */
export function decodeRemovals(
  record: string | undefined,
  parse: (path: string, text: string) => ConfigContent,
): RemovalRecord {
  const { invalid, blank, versions, settingsHeldBy } = fieldsOf(tryParseJson(record ?? '{}'))
  const files = (paths: unknown, isBlank: boolean) =>
    stringsIn(paths).map(path => [path, { event: pastEvent, isBlank }] as const)
  const heldVersions = (Array.isArray(versions) ? versions : []).flatMap(version => {
    const { path, text, heldBy } = fieldsOf(version)
    if (!isString(path) || !isString(text)) return []
    const holders = Object.entries(fieldsOf(heldBy)).map(([key, paths]) => [key, stringsIn(paths)] as const)
    return { content: parse(path, text), heldBy: new Map(holders) }
  })
  return {
    unfinished: new Map([...files(invalid, false), ...files(blank, true)]),
    heldVersions,
    settingsHeldBy: isString(settingsHeldBy) ? settingsHeldBy : undefined,
  }
}

const stringsIn = (value: unknown): readonly string[] => (Array.isArray(value) ? value.filter(isString) : [])

import { grouped } from '../../lib/data/grouped.js'
import { fieldsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { isString } from '../../lib/data/type-checks.js'
import type { DeclaredService } from '../types.js'
import { checksIn, entryKey, noEntries, withEntries, type Entry } from './declared-entries.js'
import { pastEvent } from './deployments.js'
import type { FileSet } from './file-set.js'
import type { RemovalState } from './removal-tracker.js'
import type { Removal } from './removals.js'

/** The record's key among the last good contents. Earlier releases treat it as a deleted file and remove it. */
export const removalRecordKey = '-removals'

/** Returns the entries in a former content of a file, or none if they may not run. */
type ReadEntries = (path: string, text: string) => readonly Entry[]

/** Encodes the unfinished files and the removals that they hold. Returns undefined if there is no such file. */
export function encodeRemovals({ unfinished, removals, settingsHeldBy }: RemovalState): string | undefined {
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

/** Returns the part of an earlier process's state that does not depend on the settings. */
export function restoreUnfinished(
  stored: ReadonlyMap<string, string>,
): Pick<RemovalState, 'unfinished' | 'settingsHeldBy'> {
  const { invalid, blank, settingsHeldBy } = recordIn(stored)
  const files = (paths: unknown, isBlank: boolean) =>
    stringsIn(paths).map(path => [path, { event: pastEvent, isBlank }] as const)
  return {
    unfinished: new Map([...files(invalid, false), ...files(blank, true)]),
    settingsHeldBy: isString(settingsHeldBy) ? settingsHeldBy : undefined,
  }
}

/** Returns an earlier process's state. `declared` omits the files that are unchanged, since they remove nothing. */
export function restoreRemovals(stored: ReadonlyMap<string, string>, files: FileSet, read: ReadEntries): RemovalState {
  const { versions } = recordIn(stored)
  const removals = (Array.isArray(versions) ? versions : []).flatMap(version => {
    const { path, text, heldBy } = fieldsOf(version)
    if (!isString(path) || !isString(text)) return []
    const entries = read(path, text)
    const inServices = entries.flatMap(({ list, declared }) =>
      list === 'services' ? checksIn(declared as DeclaredService) : [],
    )
    return [...entries, ...inServices].flatMap((entry): Removal | [] => {
      const paths = stringsIn(fieldsOf(heldBy)[entryKey(entry)])
      return paths.length === 0 ? [] : { ...entry, text, event: pastEvent, state: 'held', heldBy: paths }
    })
  })
  const changed = [...stored].flatMap(([path, text]) => (files.get(path)?.newest.text === text ? [] : read(path, text)))
  return { ...restoreUnfinished(stored), removals, declared: withEntries(noEntries, [...changed, ...removals]) }
}

const recordIn = (stored: ReadonlyMap<string, string>) => fieldsOf(tryParseJson(stored.get(removalRecordKey) ?? '{}'))

const stringsIn = (value: unknown): readonly string[] => (Array.isArray(value) ? value.filter(isString) : [])

import { noMemory, type FileMemory, type Memory } from './decide/memory.js'
import { decodeRemovals, removalRecordKey } from './decide/removals/removal-record.js'
import {
  previousSettingsKey,
  readPreviousSettings,
  type PreviousSettings,
} from './decide/settings/previous-settings.js'
import type { InheritedSettings } from './decide/settings/settings-state.js'
import { currentPath, isDeployedFile, setupFilesIn } from './decide/settings/setup-files.js'
import type { Disk } from './disk/disk.js'
import { parseText, unreadFile } from './disk/read-file.js'
import type { ConfigContent } from './read/content.js'
import { formatOf, type ListedFile } from './read/listing.js'

const isRecord = (key: string): boolean => key === previousSettingsKey || key === removalRecordKey

/** Returns the paths of the files whose last valid versions are stored. */
export const storedFiles = (stored: readonly { readonly path: string }[]): readonly string[] =>
  stored.map(({ path }) => path).filter(path => !isRecord(path))

/**
 * Returns the memory that an earlier process has stored.
 * @param stored the last valid version of each file by its path, and the two records
 */
export function decodeMemory(stored: ReadonlyMap<string, string>, disk: Disk): Memory {
  if (stored.size === 0) return noMemory
  const listed = (path: string): ListedFile => ({ path, format: formatOf(path, disk.process.format) ?? 'json' })
  const files = new Map<string, FileMemory>()
  for (const [path, text] of stored) {
    if (isRecord(path)) continue
    const file = listed(path)
    files.set(path, { file: unreadFile(file), running: undefined, stored: contentOf(file, text, disk) })
  }
  const storedRemovals = stored.get(removalRecordKey)
  const { unfinished, heldVersions, settingsHeldBy } = decodeRemovals(storedRemovals, (path, text) =>
    contentOf(listed(path), text, disk),
  )
  const record = readPreviousSettings(stored, disk.process.paths, disk.process.format)
  return {
    ...noMemory,
    isRestart: true,
    files,
    settings: { ...noMemory.settings, heldBy: settingsHeldBy, inherited: record && parseRecord(record, disk) },
    entries: { ...noMemory.entries, unfinished },
    heldVersions,
    storedRemovals,
  }
}

function parseRecord(record: PreviousSettings, disk: Disk): InheritedSettings {
  const parse = (file: PreviousSettings['files'][number]): ConfigContent => contentOf(file, file.text, disk)
  return {
    exposure: record.exposure,
    setup: record.setup,
    files: record.files.map(parse),
    missing: (record.missing ?? []).map(parse),
    setupFiles: setupFilesIn(record)
      .filter(file => !isDeployedFile(file.path, disk.process))
      .map(file => parse({ ...file, path: currentPath(file.path, disk.process.paths) })),
  }
}

/** A valid file that has not changed since it was stored has the same content object as on the disk. */
function contentOf(file: ListedFile, text: string, disk: Disk): ConfigContent {
  const current = disk.byPath.get(file.path)
  const isSame = current?.format === file.format && current.content.ok && current.content.text === text
  return isSame ? current.content : parseText(file, text, disk.process, { isStored: true })
}

import { OverlayMap } from '../../lib/data/overlay-map.js'
import { isFragment, pathErrors, type Disk } from '../disk/disk.js'
import type { Changes } from './changes.js'
import type { ResolvedConflicts } from './conflicts/resolve-conflicts.js'
import type { FileMemory, Memory } from './memory.js'
import type { RemovalDecision } from './removals/decide-removals.js'
import { encodeRemovals, removalRecordKey } from './removals/removal-record.js'
import type { Waiting } from './removals/waiting-files.js'
import { previousSettingsKey } from './settings/previous-settings.js'
import type { SettingsState } from './settings/settings-state.js'
import type { Choice } from './versions.js'

/** The results of the stages of one load. */
export interface Outcome {
  readonly changes: Changes
  readonly settings: SettingsState
  readonly conflicts: ResolvedConflicts
  readonly removals: RemovalDecision
  readonly waiting: Waiting
}

/** A change to the data directory. The key is a file's path or the name of a record; no text deletes it. */
export interface Write {
  readonly key: string
  readonly text: string | undefined
}

/** Returns the memory for the next load. Nothing from an HCL file that may be incomplete is stored yet. */
export function remember(before: Memory, disk: Disk, outcome: Outcome): Memory {
  const { changes, settings, conflicts, removals, waiting } = outcome
  const { record } = settings
  const isRecordComplete = record?.files.every(({ path }) => !waiting.unsettled.has(path)) === true
  return {
    isRestart: before.isRestart,
    files: rememberFiles(before, disk, outcome),
    deletions: removals.deletions,
    settling: changes.settling,
    deployment: removals.deployment,
    settings,
    combined: conflicts.combined,
    entries: removals.entries,
    heldVersions: [],
    storedSettings: isRecordComplete ? record : before.storedSettings,
    storedRemovals: encodeRemovals(removals.entries, settings.heldBy),
  }
}

function rememberFiles(
  memory: Memory,
  disk: Disk,
  { changes, conflicts, removals, waiting }: Outcome,
): Memory['files'] {
  const changed = new Map<string, FileMemory>()
  for (const { file, stored, chosen } of conflicts.choices.filter(differsFromMemory)) {
    const running = chosen?.content
    const mayStore = running !== undefined && !waiting.unsettled.has(file.path) && !isFragment(disk, file.path)
    changed.set(file.path, { file, running, stored: mayStore ? running : stored })
  }
  const files = OverlayMap.of(memory.files, changed)
  // A deleted file is forgotten, so a later file of that name has no last valid version. However, a file that this
  // process has not seen yet may be in a directory that cannot be listed.
  const mayExist = (path: string): boolean =>
    pathErrors(disk).length > 0 && memory.files.get(path)?.file.signature === undefined
  const forgotten = new Set(changes.gone.filter(path => !removals.deletions.has(path) && !mayExist(path)))
  return forgotten.size === 0 ? files : new Map([...files].filter(([path]) => !forgotten.has(path)))
}

const differsFromMemory = ({ isReread, running, stored, chosen }: Choice): boolean =>
  isReread || chosen?.content !== running || chosen?.content !== stored

/** Returns the writes that make the data directory hold `after` instead of `before`. */
export function writesBetween(before: Memory, after: Memory): readonly Write[] {
  const writes: Write[] = []
  if (after.storedSettings !== before.storedSettings)
    writes.push({ key: previousSettingsKey, text: JSON.stringify(after.storedSettings) })
  if (after.storedRemovals !== before.storedRemovals) writes.push({ key: removalRecordKey, text: after.storedRemovals })
  for (const path of OverlayMap.differingKeys(before.files, after.files)) {
    const text = after.files.get(path)?.stored?.text
    if (text !== before.files.get(path)?.stored?.text) writes.push({ key: path, text })
  }
  return writes
}

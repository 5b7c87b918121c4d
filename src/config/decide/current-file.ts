import type { DiskFile } from '../disk/read-file.js'
import type { ConfigContent } from '../read/content.js'
import type { FileMemory, Memory } from './memory.js'

/** A file on the disk, with the contents that the memory has of it. An unchanged file is the memory's own object. */
export interface CurrentFile extends FileMemory {
  /** Whether the scan has read it again since the last load. */
  readonly isReread?: true
  /** A requested reload has found it commented out, so it declares nothing from now on. */
  readonly isTurnedOff?: true
  /** Only for a settling file: the content from which its settings come so far. */
  readonly settingsSource?: ConfigContent | undefined
}

export function currentFile(file: DiskFile, known: Memory['files']): CurrentFile {
  const before = known.get(file.path)
  return before?.file === file ? before : { file, running: before?.running, stored: before?.stored, isReread: true }
}

import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { moveAsideSync, removeFileSync, replaceFileSync } from '../../lib/fs/durable-files.js'
import { readSmallFile } from '../../lib/fs/small-files.js'

/**
 * Access to the files that a server uses to bootstrap, join or recover a cluster, such as `servers.json`. Names are
 * relative to the data directory and use `/` as the separator.
 */
export interface FormationFiles {
  /** Returns a file's path, for messages. */
  path(name: string): string
  /**
   * Returns undefined if the file does not exist.
   * @throws if it cannot be read
   */
  read(name: string): string | undefined
  /**
   * Replaces a file atomically and durably.
   * @throws the system error, leaving the file unchanged
   */
  replace(name: string, text: string): void
  /**
   * Removes a file durably. A missing file is not an error.
   * @throws the system error
   */
  remove(name: string): void
  /**
   * Renames a directory to the unused name `to`, or `to` with a number, and returns the new path.
   * @throws the system error
   */
  moveAside(name: string, to: string): string
}

/** Returns file access for a directory, which is created on the first write. */
export function directoryFiles(directory: string): FormationFiles {
  const pathOf = (name: string): string => path.join(directory, name)
  return {
    path: pathOf,
    read: name => readSmallFile(pathOf(name)),
    replace: (name, text) => {
      mkdirSync(path.dirname(pathOf(name)), { recursive: true })
      replaceFileSync(pathOf(name), text)
    },
    remove: name => {
      removeFileSync(pathOf(name))
    },
    moveAside: (name, to) => moveAsideSync(pathOf(name), pathOf(to)),
  }
}

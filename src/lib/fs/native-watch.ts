import fs from 'node:fs'
import path from 'node:path'

/**
 * Watches the entries of one directory with `fs.watch`. The watch follows the inode, so a directory that is created
 * again needs a new one. Returns undefined if the directory cannot be watched.
 * @param on receives the name of an entry, or undefined if the system reports none. With `hasEnded`, the directory was
 * deleted, and the name is its own.
 */
export function watchNatively(
  directory: string,
  on: (name: string | undefined, hasEnded: boolean) => void,
  failed: (error: unknown) => void,
): fs.FSWatcher | undefined {
  try {
    const watcher = fs.watch(directory, (_event, name) => {
      // Windows reports a deleted directory by its full path, again and again until the watch is closed. The entries
      // of a drive's root have a leading backslash.
      const hasEnded = name !== null && path.isAbsolute(name) && name !== path.sep + path.basename(name)
      if (hasEnded) watcher.close()
      on(name === null ? undefined : path.basename(name), hasEnded)
    })
    return watcher.on('error', failed)
  } catch (error) {
    failed(error)
    return undefined
  }
}

import { basename, normalize } from 'node:path'
import { FSWatcher } from 'chokidar'
import { deferred } from '../../../lib/async/deferred.js'
import { fieldsOf } from '../../../lib/data/plain-data.js'
import { watchNatively } from '../../../lib/fs/native-watch.js'

/**
 * Before it is ready, chokidar lists the directory and stats every entry, which no option turns off. With 5,000 files
 * that takes about 100 ms, so a directory with more entries than this is passed on to `fs.watch`.
 */
const maxListedEntries = 100

/** A watch on one directory. It ends when that directory is deleted or moved. */
export interface DirectoryWatch {
  /** Resolves when the watch is established or closed. */
  readonly ready: Promise<void>
  close(): Promise<void>
}

/**
 * Calls `on` with the name of each entry that is added, changed, moved or removed directly in a directory, or with
 * undefined if the system reports no name. Calls `failed` if the directory cannot be watched.
 */
export function watchDirectory(
  directory: string,
  on: (name: string | undefined) => void,
  failed: (error: unknown) => void,
): DirectoryWatch {
  const ready = deferred()
  const entries = new Set<string>()
  let isClosed = false
  let native: ReturnType<typeof watchNatively>
  const useNativeWatch = (): void => {
    if (isClosed) return
    native = watchNatively(directory, on, failed)
    ready.resolve()
    watcher.close().catch(failed)
  }
  // chokidar writes paths with forward slashes.
  const isOwn = (path: unknown): boolean => typeof path === 'string' && normalize(path) === directory
  // The names in the raw events are enough, so chokidar ignores the entries themselves.
  const ignored = (path: string): boolean => {
    if (isOwn(path)) return false
    if (entries.size < maxListedEntries && entries.add(path).size === maxListedEntries) useNativeWatch()
    return true
  }
  const watcher = new FSWatcher({ backend: 'native', ignoreInitial: true, atomic: false, ignored })
  watcher.on('raw', (_event, name: unknown, details) => {
    // Windows reports a deleted directory by its full path.
    if (isOwn(fieldsOf(details).watchedPath)) on(typeof name === 'string' ? basename(name) : undefined)
  })
  watcher.on('error', failed).once('ready', () => {
    ready.resolve()
  })
  watcher.add(directory)
  return {
    ready: ready.promise,
    close: () => {
      // A watcher that is closed early never becomes ready.
      ready.resolve()
      isClosed = true
      native?.close()
      return watcher.close()
    },
  }
}

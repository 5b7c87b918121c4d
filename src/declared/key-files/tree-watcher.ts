import type fs from 'node:fs'
import { childName, isHiddenName } from '../../config/index.js'
import { errorCode } from '../../lib/errors.js'
import { followLinks, entriesTo } from '../../lib/fs/link-chain.js'
import { canonicalPath } from '../../lib/fs/paths.js'
import { watchNatively } from '../../lib/fs/native-watch.js'

/** Native watches on the directories of a tree and on the links that lead to it. Decision 19 says why not chokidar. */
export class TreeWatcher {
  readonly #onEvent: (name: string) => void
  readonly #onError: (directory: string, error: unknown) => void
  readonly #directories = new Map<string, fs.FSWatcher | undefined>()
  #parents: readonly (fs.FSWatcher | undefined)[] = []
  #isClosed = false

  /** `onEvent` receives the name within the tree, or '' if any part of it may have changed. */
  constructor(onEvent: (name: string) => void, onError: (directory: string, error: unknown) => void) {
    this.#onEvent = onEvent
    this.#onError = onError
  }

  /** Watches the directory entries whose replacement would change what `root` is. */
  watchRoot(root: string): void {
    const before = this.#parents
    this.#parents = entriesTo(followLinks(root)).map(({ directory, name }) =>
      this.#watch(directory, changed => {
        if (changed === undefined || changed === name) this.#onEvent('')
      }),
    )
    for (const watcher of before) watcher?.close()
  }

  /** Watches a directory of the tree again, since a watch follows the inode. Without `directory`, stops watching. */
  watchDirectory(name: string, directory: string | undefined): void {
    const before = this.#directories.get(name)
    const onEvent = (changed: string | undefined): void => {
      // A ConfigMap is updated by replacing the link `..data`.
      if (changed === undefined || changed.startsWith('..')) this.#onEvent(name)
      else if (!isHiddenName(changed)) this.#onEvent(childName(name, changed))
    }
    if (directory === undefined) this.#directories.delete(name)
    else this.#directories.set(name, this.#watch(directory, onEvent))
    before?.close()
  }

  close(): void {
    this.#isClosed = true
    for (const watcher of [...this.#directories.values(), ...this.#parents]) watcher?.close()
  }

  #watch(directory: string, onEvent: (name: string | undefined) => void): fs.FSWatcher | undefined {
    if (this.#isClosed) return undefined
    return watchNatively(
      canonicalPath(directory),
      (name, hasEnded) => {
        onEvent(hasEnded ? undefined : name)
      },
      error => {
        if (errorCode(error) !== 'ENOENT') this.#onError(directory, error)
      },
    )
  }
}

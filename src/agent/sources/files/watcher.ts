import { existsSync, lstatSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { Clock, Timer } from '../../../lib/async/clock.js'
import { errorMessage } from '../../../lib/errors.js'
import { addTo } from '../../../lib/data/grouped.js'
import { runInSlices, yieldIfDue, type Work } from '../../../lib/async/in-slices.js'
import type { Logger } from '../../../lib/telemetry/index.js'
import { isConfigFile, isNotTemporaryFile, revisionFileName, type ConfigSource } from '../../../config/index.js'
import { ChangeDebouncer } from './change-debouncer.js'
import { watchDirectory, type DirectoryWatch } from './directory-watch.js'
import { tryStat } from '../../../lib/fs/file-signature.js'
import { followLinks, type LinkChain, entriesTo } from '../../../lib/fs/link-chain.js'
import { FilePoller } from '../../../lib/fs/file-poller.js'

/** A config file, or a directory of config files (not recursive). */
export interface WatchTarget {
  readonly path: string
  readonly kind: 'file' | 'directory'
}

export interface WatcherDependencies {
  readonly source: ConfigSource
  readonly configPaths: readonly string[]
  /** Whether `-config-format` makes every name a config file. */
  readonly readsAnyName: boolean
  readonly watchDirectory?: typeof watchDirectory | undefined
  readonly clock: Clock
  readonly log: Logger
}

/** Maximum directories watched for symlinked files. Beyond this, only polling finds their changes. */
const maxLinkDirectories = 128

/**
 * Reports the config files that differ from what the loader has read. Uses native watches on directories (never on
 * files, whose inodes editors replace), including those that contain symlinks on the path. An event's cost does not
 * depend on the directory's size. Slow polling catches what the watches miss: lost events, bind mounts, hard links and
 * network file systems.
 */
export class ConfigWatcher {
  readonly #deps: WatcherDependencies
  readonly #targets: readonly WatchTarget[]
  readonly #isConfigFile: (name: string) => boolean
  readonly #source: ConfigSource
  /** The config files that are symlinks, dangling or not. */
  readonly #links = new Set<string>()
  /** The paths that have had an event since they were last compared. */
  readonly #unchecked = new Set<string>()
  readonly #debouncer: ChangeDebouncer
  readonly #watches = new Map<string, DirectoryWatch>()
  /** Relevant names by real directory: symlinks on the path to a target or linked file, and target files. */
  #linkEntries = new Map<string, Set<string>>()
  /** Target directories by real path. */
  #directories = new Map<string, string[]>()
  #chains = new Map<string, LinkChain>()
  #recheckTimer: Timer | undefined
  #poller: FilePoller | undefined
  #staleWatches = new Set<string>()
  #started = false
  #closed = false

  /** `onChange` receives the paths (directory as given, joined with the name) that were added, changed or removed. */
  constructor(deps: WatcherDependencies, onChange: (changed: ReadonlySet<string>) => void) {
    this.#deps = deps
    const folders = new Set(deps.source.directories)
    this.#targets = deps.configPaths.map(path => ({ path, kind: folders.has(path) ? 'directory' : 'file' }))
    this.#isConfigFile = deps.readsAnyName ? isNotTemporaryFile : isConfigFile
    this.#source = deps.source
    this.#debouncer = new ChangeDebouncer(deps.clock, onChange)
  }

  /** Resolves when the watches are established. Changes made since the files were loaded are reported. */
  async start(): Promise<void> {
    const source = this.#source
    for (const [path, { isLink }] of source.files) if (isLink) this.#links.add(path)
    this.#updateWatches()
    await Promise.all([...this.#watches.values()].map(watch => watch.ready))
    this.#started = true
    for (const path of source.files.keys()) {
      await yieldIfDue()
      this.#checkFile(path)
    }
    if (this.#closed) return
    this.#checkListings()
    this.#poller = new FilePoller(this.#deps.clock, {
      get known() {
        return source.files
      },
      check: path => {
        this.#checkFile(path)
      },
      onRoundEnd: () => {
        this.#checkListings()
        this.#recheckMoved()
      },
    })
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#recheckTimer?.cancel()
    this.#poller?.close()
    this.#debouncer.close()
    const watches = [...this.#watches.values()]
    this.#watches.clear()
    await Promise.all(watches.map(watch => watch.close()))
  }

  #event(directory: string, name: string | undefined): void {
    if (this.#closed) return
    const targets = this.#directories.get(directory) ?? []
    const isLinkEntry = name === undefined || this.#linkEntries.get(directory)?.has(name) === true
    if (name !== undefined && (name === revisionFileName || this.#isConfigFile(name)))
      for (const target of targets) this.#checkInTurn(join(target, name))
    // inotify reports the directory's own name when it is deleted or moved.
    if (isLinkEntry || name === basename(directory)) this.#recheckSoon()
  }

  /** Node.js delivers all pending events in one turn of the event loop, and there may be thousands. */
  #checkInTurn(path: string): void {
    const isIdle = this.#unchecked.size === 0
    this.#unchecked.add(path)
    if (isIdle) void runInSlices(this.#checkUnchecked())
  }

  *#checkUnchecked(): Work<void> {
    for (const path of this.#unchecked) {
      yield
      this.#unchecked.delete(path)
      this.#checkFile(path)
    }
  }

  #checkFile(path: string): void {
    if (this.#closed) return
    if (this.#source.differs(path)) this.#report(path)
    // A requested reload may have read a new link before the watcher saw it.
    else if (this.#source.files.get(path)?.isLink === true && !this.#links.has(path)) this.#updateLink(path)
  }

  #report(path: string): void {
    this.#debouncer.add(path, !existsSync(path))
    this.#updateLink(path)
  }

  #updateLink(path: string): void {
    const wasLink = this.#links.delete(path)
    if (tryStat(path, lstatSync)?.isSymbolicLink() === true) this.#links.add(path)
    if (wasLink || this.#links.has(path)) this.#recheckSoon()
  }

  /** Schedules a recheck after a symlink or directory was replaced. A burst of events causes only one. */
  #recheckSoon(): void {
    this.#recheckTimer ??= this.#deps.clock.after(2, () => {
      this.#recheck()
      // Cleared last: a link differs until it is loaded, and must not schedule one recheck after another.
      this.#recheckTimer = undefined
    })
  }

  #recheck(): void {
    const before = this.#chains
    const renewed = this.#staleWatches.size > 0
    this.#updateWatches()
    const moved = renewed || this.#targets.some(({ path }) => before.get(path)?.real !== this.#chains.get(path)?.real)
    const links = this.#links.size
    if (moved) this.#checkAllFiles()
    else for (const path of [...this.#links, ...this.#targetFiles()]) this.#checkFile(path)
    if (this.#links.size !== links) this.#updateWatches()
  }

  /** Adds the watches that are needed and removes the rest. */
  #updateWatches(): void {
    if (this.#closed) return
    const memo = new Map<string, LinkChain>()
    this.#linkEntries = new Map()
    this.#directories = new Map()
    this.#chains = new Map(this.#targets.map(({ path }) => [path, followLinks(path, memo)]))
    for (const { path, kind } of this.#targets) {
      const chain = this.#chains.get(path)
      if (chain === undefined) continue
      this.#addLinkEntries(chain, kind)
      if (kind === 'directory' && chain.real !== undefined) addTo(this.#directories, chain.real, path)
    }
    for (const path of this.#links)
      if (this.#linkEntries.size < maxLinkDirectories) this.#addLinkEntries(followLinks(path, memo), 'file')
    const needed = new Set([...this.#linkEntries.keys(), ...this.#directories.keys()])
    for (const [directory, watch] of this.#watches) {
      // A watch follows the inode: a directory that was deleted and created again needs a new one.
      if (needed.has(directory) && !this.#staleWatches.has(directory)) continue
      this.#watches.delete(directory)
      watch.close().catch((error: unknown) => {
        this.#deps.log.debug('closing a watch failed', { directory, error: errorMessage(error) })
      })
    }
    this.#staleWatches.clear()
    for (const directory of needed) if (!this.#watches.has(directory)) this.#watch(directory)
  }

  #addLinkEntries(chain: LinkChain, kind: WatchTarget['kind']): void {
    for (const { directory, name } of kind === 'file' ? entriesTo(chain) : chain.entries) {
      const names = this.#linkEntries.get(directory)
      if (names === undefined) this.#linkEntries.set(directory, new Set([name]))
      else names.add(name)
    }
  }

  #watch(directory: string): void {
    const { log } = this.#deps
    const watch = (this.#deps.watchDirectory ?? watchDirectory)(
      directory,
      name => {
        if (name === basename(directory)) this.#staleWatches.add(directory)
        this.#event(directory, name)
      },
      error => {
        log.warn('cannot watch a directory; falling back to polling', {
          directory,
          error: errorMessage(error),
        })
      },
    )
    this.#watches.set(directory, watch)
    // Changes made before the watch was established cause no event.
    void watch.ready.then(() => {
      if (this.#started && this.#watches.get(directory) === watch) this.#checkAllFiles()
    })
  }

  #checkAllFiles(): void {
    for (const path of this.#source.files.keys()) this.#checkFile(path)
    this.#checkListings()
  }

  /**
   * Detects a target that resolves differently without any event, for example because a parent directory was moved or
   * created.
   */
  #recheckMoved(): void {
    const memo = new Map<string, LinkChain>()
    const moved = this.#targets.some(({ path }) => followLinks(path, memo).real !== this.#chains.get(path)?.real)
    if (moved) this.#recheck()
  }

  #checkListings(): void {
    for (const path of this.#source.listDifferences()) this.#report(path)
  }

  #targetFiles(): readonly string[] {
    return this.#targets.flatMap(({ path, kind }) => (kind === 'file' ? [path] : []))
  }
}

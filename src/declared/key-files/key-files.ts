import path from 'node:path'
import type { KeySource } from '../../config/index.js'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { yieldIfDue } from '../../lib/async/in-slices.js'
import { nextTurn } from '../../lib/async/next-turn.js'
import { pause } from '../../lib/async/pause.js'
import { errorMessage } from '../../lib/errors.js'
import { FilePoller } from '../../lib/fs/file-poller.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { quietMs } from '../kind.js'
import { FileIndex } from './file-index.js'
import { TreeWatcher } from './tree-watcher.js'

/** Changes that are less than this many milliseconds apart are published together, as those of a checkout are. */
const burstGapMs = 50
/** A continuous burst is published after this long. */
const maxBurstMs = 1500

interface KeyFilesDeps {
  readonly clock: Clock
  readonly log: Logger
  readonly isWatched: boolean
  /** Called after each read, with the names whose values have changed. */
  readonly onChange: (names: readonly string[]) => void
}

/**
 * The values in a file or directory. They depend only on what is on disk, and not on what was there before, so that
 * servers with the same files agree.
 */
export class KeyFiles {
  /** By name within the source. */
  readonly values = new Map<string, { readonly value: Buffer; readonly hash: bigint }>()
  /** Covers all names and values. */
  hash = 0n
  /** Why names cannot be read, as of the last read. */
  errors: ReadonlyMap<string, string> = new Map()
  isEmpty = true
  readonly source: KeySource
  readonly #deps: KeyFilesDeps
  readonly #index: FileIndex
  readonly #watcher: TreeWatcher | undefined
  readonly #poller: FilePoller | undefined
  /** Names to read again. */
  readonly #changed = new Set<string>()
  /** Names whose values may differ from the index. */
  readonly #unpublished = new Set<string>()
  /** For each file that was emptied, its ctime and the monotonic time when that was first seen. */
  readonly #emptied = new Map<string, { readonly changedAt: number; readonly seenAt: number }>()
  #hasExcluded = false
  #changedAt = -Infinity
  #reading: Promise<void> | undefined
  #truncationTimer: Timer | undefined
  #isClosed = false

  constructor(source: KeySource, deps: KeyFilesDeps) {
    this.source = source
    this.#deps = deps
    this.#index = new FileIndex(source, (name, found) => {
      this.#unpublished.add(name)
      this.#watcher?.watchDirectory(name, found?.type === 'directory' ? found.path : undefined)
    })
    if (!deps.isWatched) return
    const log = new DeduplicatingLog(deps.log, deps.clock)
    this.#watcher = new TreeWatcher(
      name => {
        this.#changedAt = deps.clock.monotonic()
        void this.#read([name])
      },
      (directory, error) => {
        log.log('warn', 'cannot watch a directory; falling back to polling', source.path, {
          directory,
          error: errorMessage(error),
        })
      },
    )
    // Watches miss changes on bind mounts and network file systems.
    const check = (name: string): void => void this.#read(this.#index.poll(name))
    this.#poller = new FilePoller(deps.clock, { known: this.#index.found, check, onRoundEnd: () => undefined })
  }

  /** Reads the whole source, and resolves once {@link values} reflects it. */
  async readAll(): Promise<void> {
    await this.#reading
    await this.#read([''])
  }

  /**
   * Whether a name that has no value may nevertheless exist. That is so if the name or a directory above it cannot be
   * read, or if the source is empty. It is also so if the source includes the agent's own files, because it is then
   * probably the wrong directory.
   */
  isUnknown(name: string): boolean {
    if (this.isEmpty || this.#hasExcluded || this.errors.has('') || this.errors.has(name)) return true
    return name.includes('/') && this.errors.size > 0 && this.isUnknown(name.slice(0, name.lastIndexOf('/')))
  }

  /** Whether `name` leads to one of the agent's own files, and `value` came from that file. */
  isExcludedValue(name: string, value: Buffer): boolean {
    const { privateFiles, path: root } = this.source
    return this.#hasExcluded && privateFiles?.isOriginOf(value, path.join(root, name), name) === true
  }

  close(): void {
    this.#isClosed = true
    this.#watcher?.close()
    this.#poller?.close()
    this.#truncationTimer?.cancel()
  }

  #read(names: readonly string[]): Promise<void> | undefined {
    for (const name of names) this.#changed.add(name)
    if (this.#changed.size === 0 || this.#isClosed) return undefined
    return (this.#reading ??= this.#readBurst().finally(() => {
      this.#reading = undefined
      void this.#read([])
    }))
  }

  /** Publishes only when no change has arrived during the read, so that the values are those of one moment. */
  async #readBurst(): Promise<void> {
    const { clock } = this.#deps
    const deadline = clock.monotonic() + maxBurstMs
    const remainingMs = (): number => Math.min(this.#changedAt + burstGapMs, deadline) - clock.monotonic()
    do {
      await nextTurn()
      while (remainingMs() > 0) await pause(clock, remainingMs())
      // If the whole source has failed, only reading all of it shows whether it has recovered. Links are always read
      // again, because a change to the target of a link causes no event for the link.
      const { errors, links } = this.#index
      const names = errors.has('') ? [''] : new Set([...this.#changed, ...links, ...errors.keys()])
      this.#changed.clear()
      for (const name of names) {
        if (this.#isClosed) return
        if (name === '') this.#watcher?.watchRoot(this.source.path)
        await this.#index.read(name)
        await yieldIfDue()
      }
      await nextTurn()
    } while (this.#changed.size > 0 && clock.monotonic() < deadline)
    this.#publish()
  }

  #publish(): void {
    const hasFailed = this.#index.errors.has('')
    if (hasFailed !== this.errors.has('')) for (const name of this.#index.found.keys()) this.#unpublished.add(name)
    this.errors = new Map(this.#index.errors)
    this.isEmpty = this.#index.isEmpty
    this.#hasExcluded = this.#index.excluded.size > 0
    const changed: string[] = []
    const truncated: string[] = []
    for (const name of this.#unpublished) {
      const found = this.#index.found.get(name)
      const before = this.values.get(name)
      const file = found?.type === 'file' && !hasFailed ? found : undefined
      if (file !== undefined && before !== undefined && this.#isBeingRewritten(name, file, before.value)) {
        truncated.push(name)
        continue
      }
      this.#unpublished.delete(name)
      this.#emptied.delete(name)
      if (file === undefined) this.values.delete(name)
      else this.values.set(name, file)
      if (file?.hash === before?.hash) continue
      this.hash ^= (before?.hash ?? 0n) ^ (file?.hash ?? 0n)
      changed.push(name)
    }
    this.#truncationTimer?.cancel()
    if (truncated.length > 0)
      this.#truncationTimer = this.#deps.clock.after(quietMs / 4, () => void this.#read(truncated))
    if (!this.#isClosed) this.#deps.onChange(changed)
  }

  /** `program > file` empties the file long before it writes the new value. */
  #isBeingRewritten(
    name: string,
    { value, changedAt }: { readonly value: Buffer; readonly changedAt: number },
    before: Buffer,
  ): boolean {
    if (value.length > 0 || before.length === 0) return false
    const now = this.#deps.clock.monotonic()
    const known = this.#emptied.get(name)
    const seenAt = known?.changedAt === changedAt ? known.seenAt : now
    this.#emptied.set(name, { changedAt, seenAt })
    return now - seenAt < quietMs
  }
}

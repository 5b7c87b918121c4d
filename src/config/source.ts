import { runAtOnce, type Work } from '../lib/async/in-slices.js'
import type { ConfigLoad } from './config-load.js'
import { cached } from './decide/computations.js'
import { decide, type Decision } from './decide/decide.js'
import { lastGoodOf, noMemory, type Memory } from './decide/memory.js'
import type { Cause } from './decide/occasion.js'
import { mergeSettings, resolveOn } from './decide/settings/resolve-settings.js'
import { decodeMemory } from './decode-memory.js'
import { fileDiffers, listDifferences } from './disk/compare-disk.js'
import { unscannedDisk, type Disk } from './disk/disk.js'
import { scan, type Changed } from './disk/scan.js'
import type { SourceInput } from './source-input.js'

/** Why the agent loads its files after the start, and what it reads for that. `now` is in monotonic ms. */
export type Trigger =
  /** Reads all files. */
  | { readonly cause: 'reload'; readonly now: number }
  /** Reads the `changed` paths, which may be directories. */
  | { readonly cause: 'file-event'; readonly now: number; readonly changed: ReadonlySet<string> }
  /** Reads nothing. */
  | { readonly cause: 'timer' | 'known-services'; readonly now: number }

/** Holds the last scan and the memory of one agent, and persists that memory. */
export class ConfigSource {
  readonly #input: SourceInput
  readonly #compute = cached()
  #disk: Disk
  #memory: Memory = noMemory

  constructor(input: SourceInput) {
    this.#input = input
    this.#disk = unscannedDisk(input)
  }

  /** Makes the first load, with what an earlier process has stored. Never throws because of a file. */
  start(): ConfigLoad {
    const stored = new Map(this.#input.lastGood.all().map(({ path, text }) => [path, text]))
    const earlier = { lastRead: () => undefined, hasLastGood: (path: string) => stored.has(path) }
    this.#disk = runAtOnce(scan(this.#disk, 'all', earlier))
    this.#memory = decodeMemory(stored, this.#disk)
    return this.commit(runAtOnce(this.#decide(this.#disk, 'start', 0)))
  }

  /**
   * Decides what should run. The caller may discard the decision, or commit it before any other. While the work is
   * interrupted, only loads that read nothing may run.
   */
  *prepare(trigger: Trigger): Work<Decision> {
    if (trigger.cause === 'reload') this.#disk = yield* this.#scan('all')
    if (trigger.cause === 'file-event') this.#disk = yield* this.#scan(trigger.changed)
    const memory = this.#memory
    const decision = yield* this.#decide(this.#disk, trigger.cause, trigger.now)
    // Applying the decision takes about as long as making it.
    yield
    return memory === this.#memory ? decision : runAtOnce(this.#decide(this.#disk, trigger.cause, trigger.now))
  }

  /** The caller must apply the result, because it becomes the last valid version. */
  commit({ memory, writes, load }: Decision): ConfigLoad {
    this.#memory = memory
    for (const { key, text } of writes) this.#input.lastGood.set(key, text)
    return load
  }

  /**
   * Returns what a requested reload would, and changes nothing. If a load interrupts the work, it starts again, and
   * does not yield a second time.
   */
  *plan(now: number): Work<ConfigLoad> {
    const memory = this.#memory
    const { load } = yield* this.#decide(yield* this.#scan('all'), 'reload', now)
    yield
    return memory === this.#memory ? load : runAtOnce(this.plan(now))
  }

  /** The config paths that are directories, and the other directories that their symbolic links point into. */
  get directories(): readonly string[] {
    const { roots } = this.#disk
    const named = roots.filter(({ listing }) => listing.folder).map(({ path }) => path)
    return [...new Set([...named, ...roots.flatMap(({ listing }) => listing.linked)])]
  }

  /** Returns the node name according to the files of the last scan, even if their settings are invalid. */
  statedNodeName(): string {
    const disk = this.#disk
    const present = [...disk.files, ...disk.fragments].map(({ content }) => content)
    return resolveOn(disk, mergeSettings({ present, missing: [] }, disk)).unvalidated.nodeName
  }

  /** The files of the last scan, by path. */
  get files(): ReadonlyMap<string, { readonly isLink: boolean }> {
    return this.#disk.byPath
  }

  /** See {@link fileDiffers}. */
  differs(path: string): boolean {
    return fileDiffers(this.#disk, path)
  }

  /** See {@link listDifferences}. */
  listDifferences(): readonly string[] {
    return listDifferences(this.#disk)
  }

  #scan(changed: Changed): Work<Disk> {
    const { files } = this.#memory
    return scan(this.#disk, changed, {
      lastRead: path => files.get(path)?.file,
      hasLastGood: path => lastGoodOf(files.get(path)) !== undefined,
    })
  }

  #decide(disk: Disk, cause: Cause, now: number): Work<Decision> {
    let known: ReadonlySet<string> | undefined
    const knownServices = (): ReadonlySet<string> => (known ??= new Set(this.#input.knownServices?.()))
    return decide(this.#memory, disk, { cause, now, knownServices }, this.#compute)
  }
}

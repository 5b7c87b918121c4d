import type { Clock } from '../lib/async/clock.js'
import type { AbortSignalLike } from '../lib/async/light-signal.js'
import { revision, type Revision } from '../store/index.js'

/**
 * Something that a blocking query can wait on: a table, a service, a node or a check state. `index` is the last
 * revision that changed it; it is at least 1 and never decreases. A response stays valid until `index` advances, so
 * response caches compare only that. Topics of objects that do not exist can be waited on too, and wake when the object
 * is created.
 */
export interface Topic {
  readonly name: string
  readonly index: Revision
}

interface Waiter {
  readonly after: Revision
  settle(changed: boolean): void
}

/** The mutable form of a topic. Only {@link Topics} changes its index. */
export class TopicCell implements Topic {
  index: Revision
  /** Undefined while nothing waits on this topic, which is the usual case. */
  waiters: Set<Waiter> | undefined
  readonly #family: TopicFamily
  readonly #name: string

  /** @param name the name within the family */
  constructor(family: TopicFamily, name: string, index: Revision) {
    this.#family = family
    this.#name = name
    this.index = index
  }

  get name(): string {
    return this.#family.title(this.#name)
  }

  /** Raises the index to at least `at` and wakes the waiters. */
  advanceTo(at: Revision): void {
    if (this.index < at) this.index = at
    for (const waiter of [...(this.waiters ?? [])]) if (this.index > waiter.after) waiter.settle(true)
  }

  /** See {@link TopicFamily.release}. */
  release(): void {
    this.#family.release(this.#name)
  }
}

/** The topics that a batch changed, each with the last revision that touched it. */
export class TouchedTopics {
  readonly #marks = new Map<TopicFamily, Map<string, Revision>>()
  /** The revision recorded by `add`. The caller sets it before each change and must never decrease it. */
  at: Revision = revision(1)
  /** Service instances whose node or checks changed. */
  readonly instances = new Set<object>()

  add(family: TopicFamily, name: string): void {
    let names = this.#marks.get(family)
    if (names === undefined) this.#marks.set(family, (names = new Map<string, Revision>()))
    names.set(name, this.at)
  }

  names(family: TopicFamily): Iterable<string> {
    return this.#marks.get(family)?.keys() ?? []
  }
  marks(): Iterable<[TopicFamily, Map<string, Revision>]> {
    return this.#marks
  }
}

/** What a family needs to know from the table that it belongs to. */
interface TopicSource {
  /** Whether the object exists. */
  readonly exists: (name: string) => boolean
  /** Makes all topics weakly held. Called with the name of each one that is garbage collected. */
  readonly onCollected?: (name: string) => void
  /** Returns a topic's index after a load, if the table knows better than the load's revision. */
  readonly indexOf?: (name: string) => Revision
}

/**
 * Topics of one kind, by name. Topics of existing or recently deleted objects are held strongly. All others are held
 * weakly, so requests for random names do not leak memory.
 */
export class TopicFamily {
  /** Returns the display name for a name within the family. */
  readonly title: (name: string) => string
  source: TopicSource
  readonly #stronglyHeld = new Map<string, TopicCell>()
  readonly #weaklyHeld = new Map<string, WeakRef<TopicCell>>()
  /** Created on demand, since each view of a client agent has its own families. */
  #collected: FinalizationRegistry<string> | undefined

  constructor(kind: string, source: TopicSource) {
    this.title = name => (kind === '' ? name : `${kind}:${name}`)
    this.source = source
  }

  /** Whether all topics are held weakly. */
  get weak(): boolean {
    return this.source.onCollected !== undefined
  }

  get size(): number {
    return this.#stronglyHeld.size + this.#weaklyHeld.size
  }

  find(name: string): TopicCell | undefined {
    return this.#stronglyHeld.get(name) ?? this.#weaklyHeld.get(name)?.deref()
  }

  /** Returns the topic for `name`. A new one starts at `index` and is held strongly if the object exists. */
  get(name: string, index: Revision): TopicCell {
    const found = this.find(name)
    if (found !== undefined) return found
    const cell = new TopicCell(this, name, index)
    if (this.source.exists(name)) this.#stronglyHeld.set(name, cell)
    else this.#holdWeakly(name, cell)
    return cell
  }

  /** Returns the topic of an object that just changed, and holds it strongly. */
  hold(name: string, index: Revision): TopicCell {
    const held = this.#stronglyHeld.get(name)
    if (held !== undefined) return held
    const cell = this.#weaklyHeld.get(name)?.deref() ?? new TopicCell(this, name, index)
    this.#weaklyHeld.delete(name)
    this.#stronglyHeld.set(name, cell)
    return cell
  }

  /** Yields all tracked topics with their names. */
  *cells(): Iterable<[string, TopicCell]> {
    yield* this.#stronglyHeld
    for (const [name, reference] of this.#weaklyHeld) {
      const cell = reference.deref()
      if (cell !== undefined) yield [name, cell]
    }
  }

  /** Switches the topic of a deleted object to a weak reference. */
  release(name: string): void {
    const cell = this.#stronglyHeld.get(name)
    if (cell === undefined) return
    this.#stronglyHeld.delete(name)
    this.#holdWeakly(name, cell)
  }

  #onCollected(name: string): void {
    if (this.#weaklyHeld.get(name)?.deref() !== undefined) return
    this.#weaklyHeld.delete(name)
    this.source.onCollected?.(name)
  }

  #holdWeakly(name: string, cell: TopicCell): void {
    this.#weaklyHeld.set(name, new WeakRef(cell))
    this.#collected ??= new FinalizationRegistry(this.#onCollected.bind(this))
    this.#collected.register(cell, name)
  }
}

/**
 * All topics of a catalog. Indexes never decrease, because deleted objects leave a tombstone with their index. Over the
 * limit, the older half of the tombstones is replaced by the floor, which is the index of every untracked object.
 */
export class Topics {
  #floor = revision(1)
  readonly clock: Clock
  readonly #tombstoneLimit: number
  readonly #families = new Map<string, TopicFamily>()
  /** The deletion index of each topic, oldest first. */
  readonly #tombstones = new Map<TopicCell, Revision>()
  readonly #waiters = new Set<Waiter>()
  #closed = false
  /** Topics for whole tables, which always exist. */
  readonly tables = this.family('', () => true)

  /** @param tombstoneLimit maximum number of tombstones, about 200 bytes each */
  constructor(clock: Clock, tombstoneLimit = 10_000) {
    this.clock = clock
    this.#tombstoneLimit = tombstoneLimit
  }

  /** The index of untracked objects. */
  get floor(): Revision {
    return this.#floor
  }
  /** Number of tracked topics, for tests and metrics. */
  get size(): number {
    return [...this.#families.values()].reduce((sum, family) => sum + family.size, 0)
  }

  /**
   * Returns the family of a kind, which prefixes its topic names, as in `service:web`. Readers hold on to topics, so a
   * table that is built to replace another gets the same family.
   */
  family(kind: string, exists: (name: string) => boolean): TopicFamily {
    return this.#familyOf(kind, { exists })
  }

  /**
   * Like {@link family}, for an unbounded set of names. Its topics are held weakly, and the table supplies the index of
   * a new one.
   */
  weakFamily(kind: string, source: Omit<TopicSource, 'exists'>): TopicFamily {
    return this.#familyOf(kind, { exists: () => false, onCollected: () => undefined, ...source })
  }

  table(name: string): TopicCell {
    return this.tables.get(name, this.#floor)
  }
  /** Returns the topic of one object. A new topic starts at the floor, or at `atLeast` if that is higher. */
  of(family: TopicFamily, name: string, atLeast = this.#floor): TopicCell {
    return family.get(name, atLeast > this.#floor ? atLeast : this.#floor)
  }

  /** Sets the floor to the revision of a load, since earlier changes are unknown. */
  setFloor(at: Revision): void {
    this.#floor = at
  }

  /** Advances every topic to at least `at` and wakes its waiters. */
  advanceAll(at: Revision): void {
    for (const family of this.#families.values()) for (const [, cell] of [...family.cells()]) cell.advanceTo(at)
  }

  /** Advances the topics that readers got before the load at revision `at`, and forgets those of deleted objects. */
  onLoaded(at: Revision): void {
    this.#floor = at
    this.#tombstones.clear()
    for (const family of this.#families.values()) {
      for (const [name, cell] of [...family.cells()]) {
        cell.advanceTo(family.source.indexOf?.(name) ?? at)
        if (!family.source.exists(name)) cell.release()
      }
    }
  }

  /** Updates the touched topics, then wakes their waiters. All changes must already be readable. */
  advance(touched: TouchedTopics): void {
    const woken: TopicCell[] = []
    for (const [family, names] of touched.marks()) {
      for (const [name, at] of names) {
        const cell = family.weak ? family.find(name) : family.hold(name, at)
        if (cell === undefined) continue
        cell.index = at
        if (cell.waiters !== undefined) woken.push(cell)
        if (family.weak) continue
        this.#tombstones.delete(cell)
        if (!family.source.exists(name)) this.#tombstones.set(cell, at)
      }
    }
    this.#dropOldTombstones()
    for (const cell of woken) cell.advanceTo(cell.index)
  }

  /**
   * See {@link CatalogReads.wait}.
   * @throws TypeError if the topic does not come from a catalog
   */
  wait(topic: Topic, after: Revision, ms: number, signal?: AbortSignalLike): Promise<boolean> {
    if (!(topic instanceof TopicCell)) throw new TypeError(`topic ${topic.name} does not belong to this catalog`)
    if (topic.index > after) return Promise.resolve(true)
    if (ms <= 0 || signal?.aborted === true || this.#closed) return Promise.resolve(false)
    return new Promise(resolve => {
      const settle = (changed: boolean): void => {
        topic.waiters?.delete(waiter)
        if (topic.waiters?.size === 0) topic.waiters = undefined
        this.#waiters.delete(waiter)
        timer.cancel()
        signal?.removeEventListener('abort', abort)
        resolve(changed)
      }
      const waiter: Waiter = { after, settle }
      const abort = (): void => {
        settle(false)
      }
      const timer = this.clock.after(ms, abort)
      signal?.addEventListener('abort', abort)
      topic.waiters ??= new Set()
      topic.waiters.add(waiter)
      this.#waiters.add(waiter)
    })
  }

  /** Ends the waits on a topic as if it had changed, without a new index. */
  wake(topic: Topic): void {
    if (topic instanceof TopicCell) for (const waiter of [...(topic.waiters ?? [])]) waiter.settle(true)
  }

  /** Resolves all current and future waits to false. */
  close(): void {
    this.#closed = true
    for (const waiter of this.#waiters) waiter.settle(false)
  }

  #familyOf(kind: string, source: TopicSource): TopicFamily {
    const family = this.#families.get(kind) ?? new TopicFamily(kind, source)
    family.source = source
    this.#families.set(kind, family)
    return family
  }

  #dropOldTombstones(): void {
    if (this.#tombstones.size <= this.#tombstoneLimit) return
    let excess = this.#tombstones.size - Math.floor(this.#tombstoneLimit / 2)
    for (const [cell, index] of this.#tombstones) {
      if (excess-- <= 0) break
      this.#tombstones.delete(cell)
      cell.release()
      if (index > this.#floor) this.#floor = index
    }
  }
}

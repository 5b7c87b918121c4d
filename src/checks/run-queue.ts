import type { Clock, Timer } from '../lib/async/clock.js'
import { DueHeap, type Scheduled } from './due-heap.js'

/** A check in a {@link RunQueue}. */
export interface Queued extends Scheduled {
  readonly options: { readonly interval: number }
  readonly lastRun: keyof typeof waitFactors
  /** How long the last run took, in milliseconds. */
  readonly tookMs: number
}

/**
 * Waiting checks run in the order of a deadline: their interval times the factor for their last run. Responsive targets
 * and short intervals thus go first, and yet every check gets its turn.
 */
const waitFactors = { finished: 1, none: 10, interrupted: 30, timedOut: 60 }
/** A longer interval does not postpone the deadline further. */
const maxIntervalMs = 10_000

/** A check whose last run took longer waits for a slow slot. */
const maxFastMs = 1000
/** While checks wait, a run keeps its fast slot for this long, or for twice as long as its last run took. */
const patienceMs = 250
const reclaimIntervalMs = 50

export interface RunQueueOptions<Item> {
  readonly clock: Clock
  readonly fastSlots: number
  /** With 0, all checks share the fast slots. */
  readonly slowSlots: number
  /** Starts a run, which must end with {@link RunQueue.leave}. */
  readonly run: (item: Item) => void
  /** Aborts a run so that it can be repeated in a slow slot. Omit it if runs must not be aborted. */
  readonly interrupt?: (item: Item) => void
}

/**
 * Limits how many checks run at once. The fast slots are reserved for checks that are not known to be slow. If a run
 * hangs there while other checks wait, it moves to a slow slot, or is interrupted if no slow slot is free.
 */
export class RunQueue<Item extends Queued> {
  readonly #options: RunQueueOptions<Item>
  /** The runs in fast slots, each with the monotonic time until which it may stay. */
  readonly #fast = new Map<Item, number>()
  readonly #slow = new Set<Item>()
  readonly #waitingFast = new DueHeap<Item>()
  readonly #waitingSlow = new DueHeap<Item>()
  #timer: Timer | undefined

  constructor(options: RunQueueOptions<Item>) {
    this.#options = options
  }

  get isIdle(): boolean {
    return this.#fast.size + this.#slow.size === 0
  }

  /** Runs the item now, or when it gets a slot. */
  enter(item: Item): void {
    const { clock, slowSlots } = this.#options
    const { lastRun, tookMs, options } = item
    const isSlow = lastRun === 'interrupted' || lastRun === 'timedOut' || tookMs > maxFastMs
    const waiting = isSlow && slowSlots > 0 ? this.#waitingSlow : this.#waitingFast
    waiting.set(item, clock.monotonic() + Math.min(options.interval, maxIntervalMs) * waitFactors[lastRun])
    this.#fill()
  }

  /** Frees the slot of a run that has ended. */
  leave(item: Item): void {
    if (!this.#fast.delete(item)) this.#slow.delete(item)
    this.#fill()
  }

  /** Removes the item if it is waiting. */
  cancel(item: Item): void {
    this.#waitingFast.remove(item)
    this.#waitingSlow.remove(item)
  }

  #fill(): void {
    const { clock, fastSlots, slowSlots, run } = this.#options
    while (this.#fast.size < fastSlots) {
      const item = this.#waitingFast.take()
      if (item === undefined) break
      this.#fast.set(item, clock.monotonic() + Math.max(patienceMs, 2 * item.tookMs))
      run(item)
    }
    while (this.#slow.size < slowSlots) {
      const item = this.#waitingSlow.take()
      if (item === undefined) break
      this.#slow.add(item)
      run(item)
    }
    if (this.#waitingFast.size > 0 && slowSlots > 0) this.#timer ??= clock.after(reclaimIntervalMs, this.#reclaim)
    else {
      this.#timer?.cancel()
      this.#timer = undefined
    }
  }

  /** Frees a fast slot for each waiting check, as far as runs have exceeded their time. */
  readonly #reclaim = (): void => {
    const { clock, slowSlots, interrupt } = this.#options
    this.#timer = undefined
    const now = clock.monotonic()
    const overdue = [...this.#fast].filter(([, until]) => until <= now)
    for (const [item] of overdue.slice(0, this.#waitingFast.size)) {
      if (this.#slow.size < slowSlots) {
        this.#fast.delete(item)
        this.#slow.add(item)
      } else interrupt?.(item)
    }
    this.#fill()
  }
}

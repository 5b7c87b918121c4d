import type { Topic } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { weightedDraw } from '../../lib/data/weighted-draw.js'
import type { CriticalAnswer } from '../critical-answers.js'
import { Orders } from './orders.js'
import type { AnswerSet } from '../records/records.js'
import { serialAt, serialOf } from '../records/serial.js'

/** Target number of encoded orderings per answer. More are used if needed for each instance to come first in one. */
const defaultVariants = 16
/** Maximum total size of one answer's variants; large answers get fewer variants. */
const maxBytes = 128 * 1024
/** An estimate for the records of one instance, which an answer retains to encode further variants. */
const unitBytes = 256
/**
 * How often a variant is served before it is replaced. Lower if there are too few variants for each instance to come
 * first.
 */
const servesOfVariant = 64
const servesOfFewVariants = 16
/**
 * Minimum lifetime of a variant in milliseconds. Under load, re-encoding would otherwise cost more than sending, and
 * clients cannot notice over so short a time.
 */
const minAge = 100

/**
 * An encoded answer set, ready to send. Variants with different record orders are encoded on demand and served at
 * random. A weighted set has one variant for each unit, and serves them by weight. It stays valid
 * until its topics or the settings change, or it expires.
 */
export class CachedAnswer {
  readonly #epoch: number
  readonly #expires: number
  /** Never expires and contains no serial number. */
  readonly #neverExpires: boolean
  readonly #isDated: boolean
  /** Monotonic time at which the serial number in the variants becomes stale. */
  #secondEnds = 0
  readonly #write: (order: readonly number[]) => Buffer
  readonly #random: () => number
  /** The variant for the first client. */
  readonly first: Buffer
  /** Set by the responder, which counts each use of such an answer. */
  critical: CriticalAnswer | undefined
  readonly #topics: readonly Topic[]
  readonly #indexes: readonly number[]
  readonly #orders: Orders
  readonly #hasOneOrder: boolean
  /** Draws a unit of a weighted set. */
  readonly #draw: (() => number) | undefined
  readonly #variants: (Buffer | undefined)[]
  readonly #serves: number[]
  readonly #writtenAt: number[]
  readonly #clock: Pick<Clock, 'now' | 'monotonic'>
  readonly #maxUses: number
  /** The size of its records, and of the variants once all are encoded. */
  readonly bytes: number

  /**
   * `write` encodes the set in a given order. This object owns and reuses the buffers, so callers may change only the
   * message ID.
   */
  constructor(
    set: AnswerSet,
    epoch: number,
    write: (order: readonly number[]) => Buffer,
    random: () => number,
    clock: Pick<Clock, 'now' | 'monotonic'>,
  ) {
    const now = clock.monotonic()
    this.#clock = clock
    this.#epoch = epoch
    this.#expires = now + set.maxAge
    this.#isDated = set.isDated
    this.#neverExpires = !set.isDated && set.maxAge === Number.POSITIVE_INFINITY
    this.#write = write
    this.#random = random

    this.#topics = set.sources
    this.#indexes = set.sources.map(topic => topic.index)
    this.#orders = new Orders(set.units.length, !set.shuffled, random)
    this.#draw = set.weights && weightedDraw(set.weights, random)
    const firstAt = this.#draw?.() ?? 0
    this.first = write(this.#draw === undefined ? this.#orders.next() : [firstAt])
    this.#hasOneOrder = this.#orders.rounds === 1
    const count = set.weights?.length ?? variantCount(this.#orders.rounds, this.first.length)
    this.#variants = Array.from({ length: count }, (_, at) => (at === firstAt ? this.first : undefined))
    this.#serves = this.#variants.map((_, at) => (at === 0 ? 1 : 0))
    this.#writtenAt = this.#variants.map((_, at) => (at === 0 ? now : 0))
    this.bytes = count * this.first.length + set.units.length * unitBytes
    this.#maxUses = count < this.#orders.rounds ? servesOfFewVariants : servesOfVariant
  }

  /** Whether the answer's dependencies are unchanged and it has not expired. */
  isCurrent(epoch: number): boolean {
    if (epoch !== this.#epoch) return false
    for (let at = 0; at < this.#topics.length; at++) {
      if (this.#topics[at]?.index !== this.#indexes[at]) return false
    }
    if (this.#neverExpires) return true
    const now = this.#clock.monotonic()
    if (this.#isDated && now >= this.#secondEnds) this.#updateSerial(now)
    return now < this.#expires
  }

  /** Returns the next packet to send. The caller must set its ID. */
  nextPacket(): Buffer {
    if (this.#hasOneOrder) return this.first
    if (this.#draw !== undefined) {
      const drawn = this.#draw()
      return (this.#variants[drawn] ??= this.#write([drawn]))
    }
    const at = this.#variants.length === 1 ? 0 : Math.floor(this.#random() * this.#variants.length)
    const variant = this.#variants[at]
    const served = this.#serves[at] ?? 0
    if (variant !== undefined && served < this.#maxUses) {
      this.#serves[at] = served + 1
      return variant
    }
    const now = this.#clock.monotonic()
    this.#serves[at] = 1
    if (variant !== undefined && now - (this.#writtenAt[at] ?? 0) < minAge) return variant
    const fresh = this.#write(this.#orders.next())
    if (this.#isDated) writeSerial(fresh, this.#clock.now())
    this.#variants[at] = fresh
    this.#writtenAt[at] = now
    return fresh
  }

  /** Updates the serial number in all variants, which is cheaper than re-encoding them every second. */
  #updateSerial(now: number): void {
    const wall = this.#clock.now()
    this.#secondEnds = now + 1000 - (wall % 1000)
    for (const variant of this.#variants) if (variant !== undefined) writeSerial(variant, wall)
  }
}

function writeSerial(packet: Buffer, now: number): void {
  const at = serialAt(packet)
  if (at !== undefined) packet.writeUInt32BE(serialOf(now), at)
}

/** Prefers whole rounds of orders, so that each unit comes first in the same number of variants. */
function variantCount(rounds: number, size: number): number {
  if (rounds === 1) return 1
  const affordable = Math.max(2, Math.floor(maxBytes / size))
  const preferred = rounds * Math.max(1, Math.floor(defaultVariants / rounds))
  return Math.min(affordable, preferred)
}

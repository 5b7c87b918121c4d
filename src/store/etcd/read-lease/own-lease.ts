import type { Clock, Timer } from '../../../common/clock.js'
import type { Standing } from './standing.js'
import { leaseMs } from './standing.js'

/** Milliseconds between looks at how many reads there are; the lease is renewed as often. */
const tickMs = 250
/** Reads within a tick that make the lease worth its writes: each renewal is one, and so is each giving up. */
const minReads = 5
/** Ticks without that many until it is given up. */
const idleTicks = 8
/** Milliseconds for which a lease that was broken is not taken again: some server cannot keep up with its holder. */
const brokenPauseMs = 30_000

interface OwnLeaseParts {
  readonly clock: Clock
  /** As this server sees it. */
  readonly standing: () => Standing
  /** Whether others can reach this server. */
  readonly isReachable: () => boolean
  /**
   * Writes a record of this server's where the one before it is still the one that it knows. Resolves with the
   * revision, once this server's watchers have come to it; undefined when it was another record, or nobody knows.
   */
  readonly put: (state: 'held' | 'released') => Promise<number | undefined>
  /** The lease was taken, or is given up. */
  readonly onHeld: (isHeld: boolean) => void
}

/**
 * The read lease of this server: taken while many reads come, renewed, and given up. While it is valid, reads need no
 * majority, since all other servers wait for this one before they show or acknowledge anything.
 */
export class OwnLease {
  readonly #parts: OwnLeaseParts
  #validUntil = Number.NEGATIVE_INFINITY
  #isHeld = false
  #isClosed = false
  #reads = 0
  #idle = 0
  #notBefore = Number.NEGATIVE_INFINITY
  #timer: Timer | undefined
  #writing: Promise<void> | undefined

  constructor(parts: OwnLeaseParts) {
    this.#parts = parts
  }

  /** Whether a read may be answered from memory at this moment. */
  get isValid(): boolean {
    return this.#parts.clock.monotonic() < this.#validUntil
  }

  /** Notes that a read came which a lease would help. */
  read(): void {
    this.#reads++
    if (this.#timer === undefined && !this.#isClosed) this.#arm()
  }

  /** Notes that somebody took the lease from its holder. */
  broken(): void {
    this.#notBefore = this.#parts.clock.monotonic() + brokenPauseMs
    this.#lose()
  }

  /** Gives the lease up. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    await this.#writing
    await this.#release()
  }

  #arm(): void {
    this.#timer = this.#parts.clock.after(tickMs, () => {
      this.#timer = undefined
      this.#tick()
    })
  }

  #tick(): void {
    const isBusy = this.#reads >= minReads
    this.#idle = isBusy ? 0 : this.#idle + 1
    this.#reads = 0
    if (this.#writing === undefined) {
      const next = this.#isHeld ? this.#hold() : isBusy && this.#mayTake() ? this.#write() : undefined
      this.#writing = next?.finally(() => {
        this.#writing = undefined
      })
    }
    if (this.#isHeld || this.#writing !== undefined || this.#idle < idleTicks) this.#arm()
  }

  #hold(): Promise<void> {
    return this.#idle >= idleTicks || !this.#parts.isReachable() ? this.#release() : this.#write()
  }

  #mayTake(): boolean {
    const now = this.#parts.clock.monotonic()
    const standing = this.#parts.standing()
    if (now < this.#notBefore || !this.#parts.isReachable()) return false
    return standing.kind !== 'other' || now >= standing.until
  }

  /** Takes or renews the lease. Its time begins before it is asked for. */
  async #write(): Promise<void> {
    const asked = this.#parts.clock.monotonic()
    const revision = await this.#parts.put('held')
    if (revision !== undefined && !this.#isHeld) this.#parts.onHeld(true)
    this.#isHeld = revision !== undefined
    if (this.#isHeld && !this.#isClosed && this.#parts.standing().kind === 'own') this.#validUntil = asked + leaseMs
  }

  async #release(): Promise<void> {
    if (!this.#isHeld) return
    this.#lose()
    this.#parts.onHeld(false)
    await this.#parts.put('released')
  }

  #lose(): void {
    this.#isHeld = false
    this.#validUntil = Number.NEGATIVE_INFINITY
  }
}

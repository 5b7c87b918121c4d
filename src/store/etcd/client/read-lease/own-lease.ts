import type { Clock, Timer } from '../../../../lib/async/clock.js'
import { leaseMs, type ReadLeaseStatus } from './lease-status.js'

/** Interval for sampling the read rate and renewing the lease, in milliseconds. */
const tickMs = 250
/** Reads per tick that justify the lease, since every renewal and release costs a write. */
const minReads = 5
/** Ticks below that rate before the lease is released. */
const idleTicks = 8
/**
 * How long to wait before reacquiring a broken lease, in milliseconds. A break means that a server had to wait too long
 * for the holder.
 */
const brokenPauseMs = 30_000

interface OwnLeaseDeps {
  readonly clock: Clock
  readonly standing: () => ReadLeaseStatus
  /** Whether others can reach this server. */
  readonly isReachable: () => boolean
  /**
   * Writes this server's record if the stored one is still the last one it saw. Resolves to the revision once local
   * watchers reach it, or to undefined on a conflict or an unknown outcome.
   */
  readonly put: (state: 'held' | 'released') => Promise<number | undefined>
  readonly onHeld: (isHeld: boolean) => void
}

/**
 * Acquires the read lease under read load, renews it and releases it. While it is valid, reads need no quorum, because
 * all other servers wait for this one before they expose or acknowledge a change.
 */
export class OwnLease {
  readonly #deps: OwnLeaseDeps
  #validUntil = Number.NEGATIVE_INFINITY
  #isHeld = false
  #isClosed = false
  #reads = 0
  #idle = 0
  #notBefore = Number.NEGATIVE_INFINITY
  #timer: Timer | undefined
  #writing: Promise<void> | undefined

  constructor(deps: OwnLeaseDeps) {
    this.#deps = deps
  }

  /** Whether a read may be served from memory right now. */
  get isValid(): boolean {
    return this.#deps.clock.monotonic() < this.#validUntil
  }

  /** Records a read that the lease would speed up. */
  read(): void {
    this.#reads++
    if (this.#timer === undefined && !this.#isClosed) this.#arm()
  }

  /** Records that another server broke the lease. */
  broken(): void {
    this.#notBefore = this.#deps.clock.monotonic() + brokenPauseMs
    this.#lose()
  }

  /** Releases the lease. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    await this.#writing
    await this.#release()
  }

  #arm(): void {
    this.#timer = this.#deps.clock.after(tickMs, () => {
      this.#timer = undefined
      this.#tick()
    })
  }

  #tick(): void {
    const isBusy = this.#reads >= minReads
    this.#idle = isBusy ? 0 : this.#idle + 1
    this.#reads = 0
    if (this.#writing === undefined) {
      const next = this.#isHeld ? this.#hold() : isBusy && this.#canAcquire() ? this.#write() : undefined
      this.#writing = next?.finally(() => {
        this.#writing = undefined
      })
    }
    if (this.#isHeld || this.#writing !== undefined || this.#idle < idleTicks) this.#arm()
  }

  #hold(): Promise<void> {
    return this.#idle >= idleTicks || !this.#deps.isReachable() ? this.#release() : this.#write()
  }

  #canAcquire(): boolean {
    const now = this.#deps.clock.monotonic()
    const standing = this.#deps.standing()
    if (now < this.#notBefore || !this.#deps.isReachable()) return false
    return standing.kind !== 'other' || now >= standing.until
  }

  /** Acquires or renews the lease. Its term starts before the request is sent. */
  async #write(): Promise<void> {
    const asked = this.#deps.clock.monotonic()
    const revision = await this.#deps.put('held')
    if (revision !== undefined && !this.#isHeld) this.#deps.onHeld(true)
    this.#isHeld = revision !== undefined
    if (this.#isHeld && !this.#isClosed && this.#deps.standing().kind === 'own') this.#validUntil = asked + leaseMs
  }

  async #release(): Promise<void> {
    if (!this.#isHeld) return
    this.#lose()
    this.#deps.onHeld(false)
    await this.#deps.put('released')
  }

  #lose(): void {
    this.#isHeld = false
    this.#validUntil = Number.NEGATIVE_INFINITY
  }
}

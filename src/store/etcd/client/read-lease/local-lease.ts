import type { Clock, Timer } from '../../../../lib/async/clock.js'
import { leaseMs, type ReadLeaseStatus } from './lease-status.js'

/** Interval for sampling the read rate and renewing the lease, in milliseconds. */
const tickMs = 250
/** Reads per tick that justify the lease, since every renewal and release costs a write. */
const minReadsPerTick = 5
/** Ticks below that rate before the lease is released. */
const maxIdleTicks = 8
/**
 * How long to wait before reacquiring a broken lease, in milliseconds. Another server breaks (revokes) the lease when
 * it has waited too long for the holder.
 */
const brokenPauseMs = 30_000

interface LocalLeaseDeps {
  readonly clock: Clock
  /** Who holds the lease, according to the last record seen in etcd. */
  readonly status: () => ReadLeaseStatus
  /** Whether others can reach this server. */
  readonly isReachable: () => boolean
  /**
   * Writes this server's lease record to etcd if the stored one is still the last one it saw. Resolves to the revision
   * once local watchers reach it, or to undefined on a conflict or an unknown outcome.
   */
  readonly put: (state: 'held' | 'released') => Promise<number | undefined>
  readonly onHeldChange: (isHeld: boolean) => void
}

/**
 * This server's side of the read lease. Acquires the lease under read load, renews it and releases it. While it is
 * valid, reads need no quorum, because all other servers wait for this one before they expose or acknowledge a change.
 */
export class LocalLease {
  readonly #deps: LocalLeaseDeps
  #validUntil = Number.NEGATIVE_INFINITY
  #isHeld = false
  #isClosed = false
  #reads = 0
  #idleTicks = 0
  #reacquireAfter = Number.NEGATIVE_INFINITY
  #timer: Timer | undefined
  #writing: Promise<void> | undefined

  constructor(deps: LocalLeaseDeps) {
    this.#deps = deps
  }

  /** Whether a read may be served from memory right now. */
  get isValid(): boolean {
    return this.#deps.clock.monotonic() < this.#validUntil
  }

  /** Records a read that the lease would speed up. */
  recordRead(): void {
    this.#reads++
    if (this.#timer === undefined && !this.#isClosed) this.#scheduleTick()
  }

  /** Records that another server broke the lease. */
  onBroken(): void {
    this.#reacquireAfter = this.#deps.clock.monotonic() + brokenPauseMs
    this.#invalidate()
  }

  /** Releases the lease. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    await this.#writing
    await this.#release()
  }

  #scheduleTick(): void {
    this.#timer = this.#deps.clock.after(tickMs, () => {
      this.#timer = undefined
      this.#tick()
    })
  }

  #tick(): void {
    const isBusy = this.#reads >= minReadsPerTick
    this.#idleTicks = isBusy ? 0 : this.#idleTicks + 1
    this.#reads = 0
    if (this.#writing === undefined) {
      const next = this.#isHeld
        ? this.#renewOrRelease()
        : isBusy && this.#canAcquire()
          ? this.#acquireOrRenew()
          : undefined
      this.#writing = next?.finally(() => {
        this.#writing = undefined
      })
    }
    if (this.#isHeld || this.#writing !== undefined || this.#idleTicks < maxIdleTicks) this.#scheduleTick()
  }

  #renewOrRelease(): Promise<void> {
    return this.#idleTicks >= maxIdleTicks || !this.#deps.isReachable() ? this.#release() : this.#acquireOrRenew()
  }

  #canAcquire(): boolean {
    const now = this.#deps.clock.monotonic()
    const status = this.#deps.status()
    if (now < this.#reacquireAfter || !this.#deps.isReachable()) return false
    return status.kind !== 'other' || now >= status.until
  }

  /** Acquires or renews the lease. Its duration counts from before the request is sent. */
  async #acquireOrRenew(): Promise<void> {
    const requestedAt = this.#deps.clock.monotonic()
    const revision = await this.#deps.put('held')
    if (revision !== undefined && !this.#isHeld) this.#deps.onHeldChange(true)
    this.#isHeld = revision !== undefined
    if (this.#isHeld && !this.#isClosed && this.#deps.status().kind === 'own') this.#validUntil = requestedAt + leaseMs
  }

  async #release(): Promise<void> {
    if (!this.#isHeld) return
    this.#invalidate()
    this.#deps.onHeldChange(false)
    await this.#deps.put('released')
  }

  #invalidate(): void {
    this.#isHeld = false
    this.#validUntil = Number.NEGATIVE_INFINITY
  }
}

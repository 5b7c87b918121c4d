import type { Clock, Timer } from '../../../../lib/async/clock.js'
import type { LeaseRecord, ServerRun } from './record.js'
import { nextLeaseStatus, type HeldElsewhere, type ReadLeaseStatus } from './lease-status.js'
import type { ReadPeers } from './types.js'

/** Milliseconds that a change waits for the lease holder before the lease is broken. */
const holderTimeoutMs = 250
/** Milliseconds before reconnecting to the holder after its stream breaks. */
const retryMs = 50

interface GateDeps {
  readonly clock: Clock
  readonly self: ServerRun
  readonly peers: ReadPeers
  /** Called when withheld changes may have become visible. */
  readonly onOpen: () => void
  /** Revokes the lease of an unresponsive holder. May fail. */
  readonly breakLease: () => Promise<void>
}

/**
 * Withholds changes on this server until the read lease holder has them too, so nothing is visible or acknowledged here
 * that a read there could miss.
 *
 * This is sufficient because the holder serves reads from a state that includes its latest lease record, for at most
 * `leaseMs` after it requested that record. It therefore has every change that precedes the record. A later change
 * arrives here after the record, and waits until `honorMs` after the record or until the holder confirms it.
 */
export class Gate {
  readonly #deps: GateDeps
  #status: ReadLeaseStatus = { kind: 'free' }
  /** The last revision that the holder reported. */
  #reached = 0
  #holderWatch: AbortController | undefined
  /** The first withheld change and when it started waiting. */
  #waiting: { readonly revision: number; readonly since: number } | undefined
  #timer: Timer | undefined
  #isBreaking = false

  constructor(deps: GateDeps) {
    this.#deps = deps
  }

  get standing(): ReadLeaseStatus {
    return this.#status
  }

  /** The holder's address, if it is another server and its lease has not expired. */
  get holder(): string | undefined {
    return this.#elsewhere()?.address
  }

  /** Applies a lease record. Must be called in revision order with the surrounding changes. */
  observe(record: LeaseRecord | undefined): void {
    const before = this.#status
    this.#status = nextLeaseStatus(before, record, this.#deps.self, this.#deps.clock.monotonic())
    if (lifeOf(before) !== lifeOf(this.#status)) {
      this.#holderWatch?.abort()
      this.#holderWatch = undefined
      this.#reached = 0
    }
    if (this.#status.kind === 'other' && this.#holderWatch === undefined) void this.#watchHolder(this.#status)
    this.#deps.onOpen()
  }

  /** Whether a change at this revision may be made visible. */
  allows(revision: number): boolean {
    return this.#elsewhere() === undefined || revision <= this.#reached
  }

  /** Arranges for `onOpen` to be called when the first withheld change may be allowed. */
  wait(revision: number): void {
    const first = this.#waiting?.revision
    if (first !== undefined && first <= revision && !this.allows(first)) return
    this.#waiting = { revision, since: this.#deps.clock.monotonic() }
    this.#arm()
  }

  close(): void {
    this.#holderWatch?.abort()
    this.#timer?.cancel()
    this.#status = { kind: 'free' }
    this.#deps.onOpen()
  }

  #elsewhere(): HeldElsewhere | undefined {
    return this.#status.kind === 'other' && this.#deps.clock.monotonic() < this.#status.until ? this.#status : undefined
  }

  /** Schedules a recheck for when the holder's response timeout or its lease expires. */
  #arm(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    const held = this.#elsewhere()
    if (held === undefined || this.#waiting === undefined || this.allows(this.#waiting.revision)) {
      this.#waiting = undefined
      this.#deps.onOpen()
      return
    }
    const now = this.#deps.clock.monotonic()
    const left = this.#waiting.since + holderTimeoutMs - now
    if (left <= 0) this.#break()
    const next = left > 0 ? Math.min(left, held.until - now) : Math.min(retryMs, held.until - now)
    this.#timer = this.#deps.clock.after(Math.max(1, next), () => {
      this.#arm()
    })
  }

  #break(): void {
    if (this.#isBreaking) return
    this.#isBreaking = true
    void this.#deps.breakLease().finally(() => {
      this.#isBreaking = false
    })
  }

  /** Watches the holder's revision until its lease expires. */
  async #watchHolder({ address, life }: HeldElsewhere): Promise<void> {
    const following = new AbortController()
    this.#holderWatch = following
    while (this.#elsewhere()?.life === life) {
      await this.#deps.peers
        .follow(
          address,
          revision => {
            if (following.signal.aborted || lifeOf(this.#status) !== life) return
            this.#reached = Math.max(this.#reached, revision)
            this.#deps.onOpen()
          },
          following.signal,
        )
        .catch(() => undefined)
      if (following.signal.aborted) return
      await new Promise<void>(resolve => {
        this.#deps.clock.after(retryMs, resolve)
      })
      if (following.signal.aborted) return
    }
    this.#holderWatch = undefined
  }
}

const lifeOf = (standing: ReadLeaseStatus): string => (standing.kind === 'other' ? standing.life : '')

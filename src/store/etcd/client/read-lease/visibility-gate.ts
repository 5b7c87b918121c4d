import type { Clock, Timer } from '../../../../lib/async/clock.js'
import { pause } from '../../../../lib/async/pause.js'
import type { LeaseRecord, ServerRun } from './record.js'
import { nextLeaseStatus, type RemoteLease, type ReadLeaseStatus } from './lease-status.js'
import type { ReadPeers } from './types.js'

/** Milliseconds that a change waits for the lease holder before this server breaks (revokes) the lease. */
const holderTimeoutMs = 250
/** Milliseconds before reconnecting to the holder after its stream breaks. */
const retryMs = 50

interface VisibilityGateDeps {
  readonly clock: Clock
  /** This server, and the ID of its current process. */
  readonly self: ServerRun
  readonly peers: ReadPeers
  /** Called when withheld changes may have become visible. */
  readonly onOpen: () => void
  /** Revokes the lease of an unresponsive holder. May fail. */
  readonly breakLease: () => Promise<void>
}

/**
 * Withholds changes on every other server until the holder of the read lease has them too, so nothing is visible or
 * acknowledged here that a read there could miss.
 *
 * The holder acquires and renews the lease by writing a record to etcd, which every server sees in order with the
 * changes. A change before that record is safe: the holder serves reads only once it has seen its own record. A change
 * after it waits here until the holder confirms it or the lease expires. The lease expires on the holder first, since
 * the holder times it from before the write, and this server times a longer duration from the record's arrival.
 */
export class VisibilityGate {
  readonly #deps: VisibilityGateDeps
  #status: ReadLeaseStatus = { kind: 'free' }
  /** The last revision that the holder reported. */
  #holderRevision = 0
  #holderWatch: AbortController | undefined
  /** The first withheld change and when it started waiting. */
  #waiting: { readonly revision: number; readonly since: number } | undefined
  #timer: Timer | undefined
  #isBreaking = false

  constructor(deps: VisibilityGateDeps) {
    this.#deps = deps
  }

  get status(): ReadLeaseStatus {
    return this.#status
  }

  /** The holder's address, if it is another server and its lease has not expired. */
  get holder(): string | undefined {
    return this.#remoteLease()?.address
  }

  /** Applies a lease record. Must be called in revision order with the surrounding changes. */
  observe(record: LeaseRecord | undefined): void {
    const before = this.#status
    this.#status = nextLeaseStatus(before, record, this.#deps.self, this.#deps.clock.monotonic())
    if (holderRunId(before) !== holderRunId(this.#status)) {
      this.#holderWatch?.abort()
      this.#holderWatch = undefined
      this.#holderRevision = 0
    }
    if (this.#status.kind === 'other' && this.#holderWatch === undefined) void this.#watchHolder(this.#status)
    this.#deps.onOpen()
  }

  /** Whether a change at this revision may be made visible. */
  allows(revision: number): boolean {
    return this.#remoteLease() === undefined || revision <= this.#holderRevision
  }

  /** Arranges for `onOpen` to be called when the first withheld change may be allowed. */
  notifyWhenAllowed(revision: number): void {
    const first = this.#waiting?.revision
    if (first !== undefined && first <= revision && !this.allows(first)) return
    this.#waiting = { revision, since: this.#deps.clock.monotonic() }
    this.#scheduleRecheck()
  }

  close(): void {
    this.#holderWatch?.abort()
    this.#timer?.cancel()
    this.#status = { kind: 'free' }
    this.#deps.onOpen()
  }

  #remoteLease(): RemoteLease | undefined {
    return this.#status.kind === 'other' && this.#deps.clock.monotonic() < this.#status.until ? this.#status : undefined
  }

  /** Schedules a recheck for when the holder's response timeout or its lease expires. */
  #scheduleRecheck(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    const lease = this.#remoteLease()
    if (lease === undefined || this.#waiting === undefined || this.allows(this.#waiting.revision)) {
      this.#waiting = undefined
      this.#deps.onOpen()
      return
    }
    const now = this.#deps.clock.monotonic()
    const remainingMs = this.#waiting.since + holderTimeoutMs - now
    if (remainingMs <= 0) this.#breakLease()
    const delayMs = remainingMs > 0 ? Math.min(remainingMs, lease.until - now) : Math.min(retryMs, lease.until - now)
    this.#timer = this.#deps.clock.after(Math.max(1, delayMs), () => {
      this.#scheduleRecheck()
    })
  }

  #breakLease(): void {
    if (this.#isBreaking) return
    this.#isBreaking = true
    void this.#deps.breakLease().finally(() => {
      this.#isBreaking = false
    })
  }

  /** Watches the holder's revision until its lease expires. */
  async #watchHolder({ address, runId }: RemoteLease): Promise<void> {
    const controller = new AbortController()
    this.#holderWatch = controller
    while (this.#remoteLease()?.runId === runId) {
      await this.#deps.peers
        .watch(
          address,
          revision => {
            if (controller.signal.aborted || holderRunId(this.#status) !== runId) return
            this.#holderRevision = Math.max(this.#holderRevision, revision)
            this.#deps.onOpen()
          },
          controller.signal,
        )
        .catch(() => undefined)
      if (controller.signal.aborted) return
      await pause(this.#deps.clock, retryMs)
      if (controller.signal.aborted) return
    }
    this.#holderWatch = undefined
  }
}

const holderRunId = (status: ReadLeaseStatus): string => (status.kind === 'other' ? status.runId : '')

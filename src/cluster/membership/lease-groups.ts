import { marksEnded, type Catalog, type LeaseMark } from '../../catalog/index.js'
import type { Clock, Timer } from '../../common/clock.js'
import { milliseconds, type Duration } from '../../common/duration.js'
import { MusterError, errorMessage } from '../../common/errors.js'
import type { LeaseId, Revision } from '../../store/index.js'
import type { Logger } from '../../telemetry/index.js'

/** What groups are kept with. */
export interface LeaseGroupsParts {
  readonly catalog: Catalog
  readonly clock: Clock
  readonly log: Logger
}

/**
 * Client agents that speak up at this server share a lease, one for each duration. The server renews it for all of
 * them, so that a heartbeat costs the store nothing, and takes the marks away of those that have been silent for that
 * long. When the server ends, so does the lease: by then its agents have gone to other servers, which have put them
 * under leases of theirs.
 */
export class LeaseGroups {
  readonly #parts: LeaseGroupsParts
  readonly #groups = new Map<Duration, Promise<LeaseGroup>>()
  readonly #open = new Map<LeaseId, LeaseGroup>()
  #closed = false

  constructor(parts: LeaseGroupsParts) {
    this.#parts = parts
  }

  /**
   * Whether a member is under a lease of this server, which it is for as long again from now on. Rejects while nobody
   * knows whether the lease lives.
   */
  async heard(id: string, { lease }: LeaseMark): Promise<boolean> {
    return (await this.#open.get(lease)?.heard(id)) ?? false
  }

  /** Counts a member among those under a lease of this duration, and gives that lease for its mark. */
  async enter(id: string, ttl: Duration): Promise<LeaseId> {
    while (!this.#closed) {
      const group = await (this.#groups.get(ttl) ?? this.#begin(ttl))
      if (group.enter(id)) return group.lease
    }
    throw new MusterError('CLUSTER_CLOSED', 'the server is closing', { status: 503 })
  }

  /** When a member that is under a lease of this server was heard last, in ms that only compare with each other. */
  heardAt(id: string): number | undefined {
    return this.#groupOf(id)?.heardAt(id)
  }

  /** Takes a member's mark away before its time is up, because it is known to have ended. */
  dismiss(id: string): void {
    this.#groupOf(id)?.dismiss(id)
  }

  /** Members that spoke up here get the rest of their lease to do so elsewhere. */
  close(): void {
    this.#closed = true
    for (const group of this.#open.values()) group.close()
  }

  #groupOf(id: string): LeaseGroup | undefined {
    const mark = this.#parts.catalog.aliveMarks.get(id)
    return mark && this.#open.get(mark.lease)
  }

  #begin(ttl: Duration): Promise<LeaseGroup> {
    const forget = (): void => {
      if (this.#groups.get(ttl) === begun) this.#groups.delete(ttl)
    }
    const begun = this.#parts.catalog.lease(lifeOf(ttl)).then(lease => {
      const group = new LeaseGroup(this.#parts, lease, ttl, () => {
        this.#open.delete(lease)
        forget()
      })
      this.#open.set(lease, group)
      if (this.#closed) group.close()
      return group
    })
    this.#groups.set(ttl, begun)
    begun.catch(forget)
    return begun
  }
}

/** A lease lives longer than its members may be silent, who have to find another server when theirs ends. */
const lifeOf = (ttl: Duration): Duration => milliseconds(ttl * 1.25)
/** A lease is renewed so many times within the time that its members may be silent. */
const renewals = 8
/** ms in which members that fall silent together are gathered. */
const gather = 100
/**
 * Heartbeats are answered as long as the last renewal is no older than this share of the time that members may be
 * silent. Whoever is refused then has time left to ask a server that is not cut off.
 */
const certainShare = 1 / 4
/** Members whose marks are taken away in one transaction. */
const batch = 32

/** Members under one lease. */
class LeaseGroup {
  readonly lease: LeaseId
  readonly #parts: LeaseGroupsParts
  readonly #ttl: Duration
  readonly #ended: () => void
  /** When each was heard last, in ms of {@link #listened}; whoever has been silent for longest stands first. */
  readonly #heard = new Map<string, number>()
  /** Marks to take away, by member: what they were last modified at. */
  readonly #silent = new Map<string, Revision>()
  /** When the last renewal that was answered set out, in monotonic ms. */
  #renewed: number
  #renewal: Promise<boolean> | undefined
  /** ms in which nobody could be heard, because this server stood still or its store did not answer. */
  #deaf = 0
  #timer: Timer | undefined
  #isLooking = false
  /** Whether there are marks to take away soon. */
  #isHurried = false
  #isOver = false

  constructor(parts: LeaseGroupsParts, lease: LeaseId, ttl: Duration, ended: () => void) {
    this.#parts = parts
    this.lease = lease
    this.#ttl = ttl
    this.#ended = ended
    this.#renewed = parts.clock.monotonic()
    this.#lookIn(ttl / renewals)
  }

  /** False when the group has come to its end. */
  enter(id: string): boolean {
    if (this.#isOver) return false
    this.#silent.delete(id)
    // Deleted first, since a map keeps the order in which its keys came.
    this.#heard.delete(id)
    this.#heard.set(id, this.#listened())
    return true
  }

  /** False when it is not, or no longer, one of these members. */
  async heard(id: string): Promise<boolean> {
    if (!this.#heard.has(id)) return false
    const certain = this.#parts.clock.monotonic() - this.#renewed < this.#ttl * certainShare
    return (certain || (await this.#renew())) && this.#heard.has(id) && this.enter(id)
  }

  heardAt(id: string): number | undefined {
    return this.#heard.get(id)
  }

  dismiss(id: string): void {
    this.#fellSilent(id)
    this.#isHurried = true
    // A look that is under way sees to the next one itself.
    if (!this.#isLooking) this.#lookIn(gather)
  }

  close(): void {
    this.#isOver = true
    this.#timer?.cancel()
  }

  #listened(): number {
    return this.#parts.clock.monotonic() - this.#deaf
  }

  #lookIn(ms: number): void {
    this.#timer?.cancel()
    this.#timer = this.#parts.clock.after(ms, () => {
      void this.#look()
    })
  }

  async #look(): Promise<void> {
    this.#isLooking = true
    this.#isHurried = false
    let next = this.#ttl / renewals
    try {
      if (await this.#renew()) {
        this.#findSilent()
        await this.#takeMarks()
        if (this.#heard.size === 0) await this.#end()
        const [oldest = Number.POSITIVE_INFINITY] = this.#heard.values()
        next = Math.max(gather, Math.min(next, oldest + this.#ttl - this.#listened()))
      }
    } catch (error) {
      this.#parts.log.debug('failed to maintain the shared lease of client agents; retrying', {
        error: errorMessage(error),
      })
    }
    this.#isLooking = false
    if (!this.#isOver) this.#lookIn(this.#isHurried ? gather : next)
  }

  /** One renewal at a time, whoever waits for it. False when the lease has ended, with all that was under it. */
  #renew(): Promise<boolean> {
    return (this.#renewal ??= this.#renewNow().finally(() => {
      this.#renewal = undefined
    }))
  }

  async #renewNow(): Promise<boolean> {
    const { catalog, clock } = this.#parts
    const begun = clock.monotonic()
    if (!(await catalog.keepAlive(this.lease, lifeOf(this.#ttl)))) {
      this.#over()
      return false
    }
    this.#deaf += Math.max(0, begun - this.#renewed - this.#ttl * certainShare)
    this.#renewed = begun
    return true
  }

  #findSilent(): void {
    for (const [id, at] of this.#heard) {
      if (this.#listened() - at < this.#ttl) return
      this.#fellSilent(id)
    }
  }

  #fellSilent(id: string): void {
    this.#heard.delete(id)
    const mark = this.#parts.catalog.aliveMarks.get(id)
    // One that spoke up elsewhere is under another lease by now.
    if (mark?.lease === this.lease) this.#silent.set(id, mark.modified)
  }

  async #takeMarks(): Promise<void> {
    for (const marks = [...this.#silent]; marks.length > 0;) {
      const some = marks.splice(0, batch)
      await this.#parts.catalog.execute(marksEnded(new Map(some)))
      for (const [id, modified] of some) if (this.#silent.get(id) === modified) this.#silent.delete(id)
    }
  }

  /** Nobody is left. */
  async #end(): Promise<void> {
    this.#over()
    await this.#parts.catalog.revoke(this.lease, lifeOf(this.#ttl))
  }

  #over(): void {
    this.close()
    this.#ended()
  }
}

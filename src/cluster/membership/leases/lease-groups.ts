import { expireLivenessMarkers, restoreLivenessMarkers, type LeaseMarker } from '../../../catalog/index.js'
import type { Timer } from '../../../lib/async/clock.js'
import { chunks } from '../../../lib/data/chunks.js'
import type { Duration } from '../../../lib/time/duration.js'
import { MusterError, errorMessage } from '../../../lib/errors.js'
import type { LeaseId, Revision } from '../../../store/index.js'
import { timings, type Timings } from '../../timings.js'
import type { MembershipOptions } from '../types.js'

export interface LeaseGroupsDeps extends Pick<MembershipOptions, 'catalog' | 'stalls' | 'clock' | 'log'> {
  /** The ID of this server. */
  readonly holder: string
}

/** A client agent's last heartbeat. */
export interface LastHeartbeat {
  readonly id: string
  /** In monotonic milliseconds. */
  readonly at: number
}

/**
 * Client agents that send heartbeats to this server share one lease per TTL. The server renews it for all of them, so a
 * heartbeat costs no store operation, and deletes the liveness markers of agents that stay silent. If the server
 * stops, the lease expires, but by then its agents have moved to the leases of other servers. If the store loses the
 * lease, the server restores the markers under a new one.
 */
export class LeaseGroups {
  readonly #deps: LeaseGroupsDeps
  readonly #groupsByTtl = new Map<Duration, Promise<LeaseGroup>>()
  readonly #groupsByLease = new Map<LeaseId, LeaseGroup>()
  /** Members whose lease was lost and who are not in a new group yet. */
  readonly #restoring = new Set<string>()
  #closed = false

  constructor(deps: LeaseGroupsDeps) {
    this.#deps = deps
  }

  /**
   * Records a heartbeat. Returns false if the member is not under one of this server's leases. Rejects if the lease's
   * state cannot be determined.
   */
  async recordHeartbeat(id: string, { lease }: LeaseMarker): Promise<boolean> {
    return (await this.#groupsByLease.get(lease)?.recordHeartbeat(id)) ?? false
  }

  /** Adds a member to the group for this TTL and returns the lease for its liveness marker. */
  async add(id: string, ttl: Duration): Promise<LeaseId> {
    while (!this.#closed) {
      const group = await (this.#groupsByTtl.get(ttl) ?? this.#createGroup(ttl))
      if (group.add(id)) return group.lease
    }
    throw new MusterError('CLUSTER_CLOSED', 'the server is closing', { status: 503 })
  }

  /** Returns the monotonic time of the last heartbeat of a member under one of this server's leases. */
  lastHeartbeatAt(id: string): number | undefined {
    return this.#groupOf(id)?.lastHeartbeatAt(id)
  }

  /**
   * Whether this server still receives heartbeats from a member that has lost its marker. If so, the server checks the
   * lease soon, and restores the marker if the lease was lost.
   */
  receivesHeartbeats(id: string): boolean {
    const group = [...this.#groupsByLease.values()].find(one => one.isRecent(id))
    group?.checkSoon()
    return group !== undefined || this.#restoring.has(id)
  }

  /** Returns the last heartbeat of each of this server's client agents, the newest first. */
  lastHeartbeats(): readonly LastHeartbeat[] {
    return [...this.#groupsByLease.values()].flatMap(group => group.lastHeartbeats()).sort((a, b) => b.at - a.at)
  }

  /** Deletes a member's liveness marker early because it has probably exited. */
  expireEarly(id: string): void {
    this.#groupOf(id)?.expireEarly(id)
  }

  /** Stops renewing. Members have the rest of their lease to reach another server. */
  close(): void {
    this.#closed = true
    for (const group of this.#groupsByLease.values()) group.close()
  }

  #groupOf(id: string): LeaseGroup | undefined {
    const marker = this.#deps.catalog.livenessMarkers.get(id)
    return marker && this.#groupsByLease.get(marker.lease)
  }

  #createGroup(ttl: Duration): Promise<LeaseGroup> {
    const forget = (): void => {
      if (this.#groupsByTtl.get(ttl) === creating) this.#groupsByTtl.delete(ttl)
    }
    const creating = this.#deps.catalog.lease(timings(ttl).groupLeaseMs).then(lease => {
      const group = new LeaseGroup(this.#deps, lease, ttl, liveMembers => {
        this.#groupsByLease.delete(lease)
        forget()
        if (liveMembers.length > 0) void this.#restore(liveMembers, ttl)
      })
      this.#groupsByLease.set(lease, group)
      if (this.#closed) group.close()
      return group
    })
    this.#groupsByTtl.set(ttl, creating)
    creating.catch(forget)
    return creating
  }

  /** Writes the markers of a lost lease under a new one. If this fails, each member's next heartbeat does it. */
  async #restore(ids: readonly string[], ttl: Duration): Promise<void> {
    const { catalog, holder, log } = this.#deps
    log.warn('the store lost the lease of live client agents; restoring it', { agents: ids.length })
    for (const id of ids) this.#restoring.add(id)
    try {
      // The catalog must first have applied the deletion of the markers.
      await catalog.barrier()
      await Promise.all(
        chunks(ids, batchSize).map(async chunk => {
          const [lease] = await Promise.all(chunk.map(id => this.add(id, ttl)))
          if (lease !== undefined) await catalog.execute(restoreLivenessMarkers(chunk, { lease, ttl, holder }))
        }),
      )
    } catch (error) {
      log.debug('failed to restore liveness markers', { error: errorMessage(error) })
    }
    for (const id of ids) this.#restoring.delete(id)
  }
}

/** Milliseconds to wait so that members that go silent together are handled in one batch. */
const batchDelay = 100
/** Number of liveness markers deleted or restored per transaction. */
const batchSize = 32

/**
 * One shared lease and its members. A periodic check renews the lease, deletes the markers of silent members, and
 * revokes the lease once no member is left.
 */
class LeaseGroup {
  readonly lease: LeaseId
  readonly #deps: LeaseGroupsDeps
  readonly #timings: Timings
  /** Called with the members that were alive when the lease ended. */
  readonly #onClosed: (liveMembers: readonly string[]) => void
  /** Each member's last heartbeat, oldest first. `uptime` is its time on the clock of `#uptime`. */
  readonly #heartbeats = new Map<string, LastHeartbeat & { readonly uptime: number }>()
  /** The liveness markers to delete: member ID to last modified revision. */
  readonly #markersToDelete = new Map<string, Revision>()
  /** When the last successful renewal was sent, on the monotonic clock and on that of `#uptime`. */
  #renewed: { readonly at: number; readonly uptime: number }
  #renewal: Promise<boolean> | undefined
  /** Total milliseconds in which no heartbeat could be accepted because the store did not respond. */
  #storeDowntime = 0
  #timer: Timer | undefined
  #isChecking = false
  /** Whether `checkSoon` has requested a check that has not started yet. */
  #isCheckRequested = false
  #isClosed = false

  constructor(
    deps: LeaseGroupsDeps,
    lease: LeaseId,
    ttl: Duration,
    onClosed: (liveMembers: readonly string[]) => void,
  ) {
    this.#deps = deps
    this.lease = lease
    this.#timings = timings(ttl)
    this.#onClosed = onClosed
    this.#renewed = { at: deps.clock.monotonic(), uptime: this.#uptime() }
    this.#scheduleCheck(this.#timings.renewalMs)
  }

  /** Returns false if the group is closed. */
  add(id: string): boolean {
    if (this.#isClosed) return false
    this.#markersToDelete.delete(id)
    // Delete first to move the key to the end of the map's insertion order.
    this.#heartbeats.delete(id)
    this.#heartbeats.set(id, { id, at: this.#deps.clock.monotonic(), uptime: this.#uptime() })
    return true
  }

  /** Records a heartbeat. Returns false if the member is not in this group. */
  async recordHeartbeat(id: string): Promise<boolean> {
    if (!this.#heartbeats.has(id)) return false
    const isRecentlyRenewed = this.#deps.clock.monotonic() - this.#renewed.at < this.#timings.renewalValidMs
    return (isRecentlyRenewed || (await this.#renew())) && this.#heartbeats.has(id) && this.add(id)
  }

  lastHeartbeatAt(id: string): number | undefined {
    return this.#heartbeats.get(id)?.at
  }

  /** Whether the member's last heartbeat is recent enough for it to have a marker. */
  isRecent(id: string): boolean {
    return this.#deps.clock.monotonic() - (this.lastHeartbeatAt(id) ?? -Infinity) < this.#timings.markerMs
  }

  lastHeartbeats(): readonly LastHeartbeat[] {
    return [...this.#heartbeats.values()]
  }

  expireEarly(id: string): void {
    this.#markSilent(id)
    this.checkSoon()
  }

  checkSoon(): void {
    if (this.#isCheckRequested) return
    this.#isCheckRequested = true
    // A running check schedules the next one itself.
    if (!this.#isChecking) this.#scheduleCheck(batchDelay)
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  /** A clock that stops while this server cannot accept heartbeats. */
  #uptime(): number {
    const { clock, stalls } = this.#deps
    return clock.monotonic() - stalls.stalledMs - this.#storeDowntime
  }

  #scheduleCheck(ms: number): void {
    this.#timer?.cancel()
    this.#timer = this.#deps.clock.after(ms, () => {
      void this.#check()
    })
  }

  async #check(): Promise<void> {
    this.#isChecking = true
    this.#isCheckRequested = false
    let next = this.#timings.renewalMs
    try {
      if (await this.#renew()) {
        this.#findSilent()
        await this.#deleteMarkers()
        if (this.#heartbeats.size === 0) await this.#revoke()
        const [oldest] = this.#heartbeats.values()
        const remainingMs = (oldest?.uptime ?? Infinity) + this.#timings.markerMs - this.#uptime()
        next = Math.max(batchDelay, Math.min(next, remainingMs))
      }
    } catch (error) {
      this.#deps.log.debug('failed to maintain the shared lease of client agents; retrying', {
        error: errorMessage(error),
      })
    }
    this.#isChecking = false
    if (!this.#isClosed) this.#scheduleCheck(this.#isCheckRequested ? batchDelay : next)
  }

  /** Concurrent callers share one renewal. Returns false if the lease has expired, along with all its markers. */
  #renew(): Promise<boolean> {
    return (this.#renewal ??= this.#renewNow().finally(() => {
      this.#renewal = undefined
    }))
  }

  async #renewNow(): Promise<boolean> {
    const { catalog, clock } = this.#deps
    const at = clock.monotonic()
    const uptime = this.#uptime()
    if (!(await catalog.keepAlive(this.lease, this.#timings.groupLeaseMs))) {
      this.#closeAndNotify()
      return false
    }
    const downtime = Math.max(0, uptime - this.#renewed.uptime - this.#timings.renewalValidMs)
    this.#storeDowntime += downtime
    this.#renewed = { at, uptime: uptime - downtime }
    return true
  }

  #findSilent(): void {
    for (const { id, uptime } of this.#heartbeats.values()) {
      if (this.#uptime() - uptime < this.#timings.markerMs) return
      this.#markSilent(id)
    }
  }

  #markSilent(id: string): void {
    this.#heartbeats.delete(id)
    const marker = this.#deps.catalog.livenessMarkers.get(id)
    // A member that moved to another server has a different lease.
    if (marker?.lease === this.lease) this.#markersToDelete.set(id, marker.modified)
  }

  async #deleteMarkers(): Promise<void> {
    for (const chunk of chunks([...this.#markersToDelete], batchSize)) {
      await this.#deps.catalog.execute(expireLivenessMarkers(new Map(chunk)))
      for (const [id, modified] of chunk)
        if (this.#markersToDelete.get(id) === modified) this.#markersToDelete.delete(id)
    }
  }

  /** Revokes the lease of an empty group. */
  async #revoke(): Promise<void> {
    this.#closeAndNotify()
    await this.#deps.catalog.revoke(this.lease, this.#timings.groupLeaseMs)
  }

  #closeAndNotify(): void {
    if (this.#isClosed) return
    this.close()
    this.#onClosed([...this.#heartbeats.keys()].filter(id => this.isRecent(id)))
  }
}

import {
  discardResultsAfterReboot,
  memberAlive,
  memberWithoutAddress,
  type AgentInfo,
  type CatalogCommand,
  type LeaseMarker,
  type MemberArrival,
  type MemberRecord,
} from '../../../catalog/index.js'
import type { Duration } from '../../../lib/time/duration.js'
import { MusterError, errorMessage } from '../../../lib/errors.js'
import { jittered } from '../../../lib/async/jittered.js'
import { sameData } from '../../../lib/data/plain-data.js'
import { isSameAgent, nodeIdInUse } from '../../../model/catalog/same-agent.js'
import type { LeaseId, Revision } from '../../../store/index.js'
import { delayToSlot } from '../../heartbeat-slots.js'
import { heartbeatJitter, memberTtl, timings } from '../../timings.js'
import { consulService } from '../consul-service.js'
import { LeaseGroups } from './lease-groups.js'
import { shouldReuseLease } from './lease-reuse.js'
import { LostConnections, type LostConnectionsDeps } from './lost-connections.js'
import type { MembershipOptions } from '../types.js'
import { heartbeatCause } from '../causes.js'
import type { Heartbeat } from '../membership-messages.js'

/*
 * The server side of heartbeats. A member's arrival is the data that a heartbeat writes to the catalog.
 */

export interface HeartbeatDeps extends Pick<
  MembershipOptions,
  'catalog' | 'onOwnReboot' | 'reconnectTimeout' | 'stalls' | 'log' | 'clock' | 'random'
> {
  /** Whether a member counts as alive without a lease, as a single server does. */
  readonly countsAsAlive: (id: string) => boolean
  /** The ID of this server, recorded as the lease holder. */
  readonly holder: string
  /** Returns the stopped agent that the sender of a heartbeat replaces. Rejects if that agent may be running. */
  readonly replacedAgent: (beat: Heartbeat) => Promise<AgentInfo | undefined>
  readonly overload: LostConnectionsDeps['overload']
}

type CheckedHeartbeat = Heartbeat & Pick<MemberArrival, 'replaces'>

/** Maximum number of members in a datacenter. More indicates a misconfiguration or an attack. */
const maxMembers = 50_000

/**
 * Processes heartbeats. Each one renews the member's lease, whichever server receives it. Servers have their own
 * leases, and client agents share the leases of the server they send heartbeats to. Only changes are written: a member
 * joins, returns, moves to another server or changes its data.
 */
export class HeartbeatProcessor {
  readonly #deps: HeartbeatDeps
  readonly #inFlight = new Map<string, { readonly info: AgentInfo; readonly done: Promise<Duration> }>()
  /** For each member record, the revision at which a heartbeat last had nothing to write. */
  readonly #inSyncAt = new WeakMap<MemberRecord, Revision>()
  readonly #leaseGroups: LeaseGroups
  readonly #lostConnections: LostConnections

  constructor(deps: HeartbeatDeps) {
    this.#deps = deps
    this.#leaseGroups = new LeaseGroups(deps)
    this.#lostConnections = new LostConnections({ ...deps, leaseGroups: this.#leaseGroups })
  }

  /**
   * Processes a heartbeat and resolves with the member's TTL. Rejects with the errors of {@link memberAlive}, of
   * `replacedAgent` and of the store.
   * @param authorize throws if the sender may not replace this agent
   */
  async beat(beat: Heartbeat, authorize?: (replaced: AgentInfo) => void): Promise<Duration> {
    const { info } = beat
    const replaces = await this.#deps.replacedAgent(beat)
    if (replaces !== undefined) authorize?.(replaces)
    const before = this.#inFlight.get(info.id)
    if (before !== undefined && !isSameAgent(before.info, info)) throw nodeIdInUse(before.info)
    // A member retries if a heartbeat is slow, so give both the same result.
    if (before !== undefined) return before.done
    const done = this.#beat({ ...beat, replaces }).finally(() => {
      this.#inFlight.delete(info.id)
    })
    this.#inFlight.set(info.id, { info, done })
    return done
  }

  /** Returns the milliseconds until the next heartbeat of a client agent with this TTL. */
  dueIn(ttl: Duration): number {
    const { catalog, clock, random } = this.#deps
    const delay = jittered(timings(ttl).heartbeatMs, heartbeatJitter, random())
    // In a large cluster, heartbeats are aligned to shared time slots, so that the server wakes less often.
    return delayToSlot(delay, clock.monotonic(), catalog.members.count)
  }

  /** Registers a member that is alive without a lease. */
  async registerWithoutLease(beat: Heartbeat): Promise<void> {
    const { catalog } = this.#deps
    const known = catalog.members.get(beat.info.id)
    await this.#handleReboot({ ...beat, replaces: known?.info })
    const { result } = await catalog.execute(
      this.#withoutLease({ ...beat, replaces: known?.info }),
      heartbeatCause(beat),
    )
    if (result) this.#logJoinOrReturn(beat, known?.state)
  }

  /**
   * Handles a heartbeat of a member that is alive without a lease. The member is registered again only if it has lost
   * or regained its address. Resolves with the usual TTL.
   */
  async beatWithoutLease(beat: Heartbeat): Promise<Duration> {
    const { members } = this.#deps.catalog
    if ((members.get(beat.info.id)?.state === 'failed') !== (beat.isAddressLost === true))
      await this.registerWithoutLease(beat)
    return memberTtl(members.count)
  }

  /** The client agents that send their heartbeats to this server. */
  get agents(): Pick<LeaseGroups, 'receivesHeartbeats' | 'lastHeartbeatAt' | 'lastHeartbeats'> {
    return {
      // A heartbeat that waits for the store has arrived all the same.
      receivesHeartbeats: id => this.#leaseGroups.receivesHeartbeats(id) || this.#inFlight.has(id),
      lastHeartbeatAt: id => this.#leaseGroups.lastHeartbeatAt(id),
      lastHeartbeats: () => this.#leaseGroups.lastHeartbeats(),
    }
  }

  /** Reports that a node's agent dropped its event long poll to this server. */
  connectionLost(node: string): void {
    this.#lostConnections.report(node)
  }

  /** Stops tracking this server's members. They have the rest of their lease to reach another server. */
  close(): void {
    this.#lostConnections.close()
    this.#leaseGroups.close()
  }

  async #beat(beat: CheckedHeartbeat): Promise<Duration> {
    const { catalog, random } = this.#deps
    if (!catalog.loaded) await catalog.barrier()
    const members = catalog.members.count
    const targetTtl = memberTtl(members)
    const { id } = beat.info
    const marker = catalog.livenessMarkers.get(id)
    const ttl = marker !== undefined && shouldReuseLease(marker.ttl, targetTtl, random()) ? marker.ttl : targetTtl
    const known = catalog.members.get(id)
    if (known === undefined && members >= maxMembers) {
      throw new MusterError(
        'CLUSTER_FULL',
        `the datacenter has ${members} members, at most ${maxMembers} are allowed`,
        { status: 503 },
      )
    }
    if (known !== undefined && known.bootId !== beat.bootId) await this.#handleReboot(beat)
    if (beat.isAddressLost === true) {
      await catalog.execute(this.#withoutLease(beat), heartbeatCause(beat))
      return ttl
    }
    const isRenewed = marker?.ttl === ttl && (await this.#renewLease(beat, marker, known))
    if (isRenewed && this.#isStillInSync(beat)) return ttl
    const arrival = this.#arrival(beat)
    // A dry run of the catalog command: it yields the writes (`then`) or a rejection.
    const plan = memberAlive(arrival)(catalog)
    if (isRenewed && 'result' in plan && plan.then.length === 0) {
      if (known !== undefined) this.#inSyncAt.set(known, catalog.revision)
      return ttl
    }
    // Throw any rejection before a lease is granted.
    if (isRenewed || 'rejection' in plan) await catalog.execute(memberAlive(arrival), heartbeatCause(beat))
    if (!isRenewed) {
      if (beat.info.server) await this.#grantOwnLease(arrival, ttl, known?.info.server === true ? marker : undefined)
      else await this.#grantSharedLease(arrival, ttl)
    }
    this.#logJoinOrReturn(beat, known?.state)
    return ttl
  }

  async #handleReboot(beat: CheckedHeartbeat): Promise<void> {
    const { catalog, holder, onOwnReboot } = this.#deps
    if ((await discardResultsAfterReboot(catalog, this.#arrival(beat))) && beat.info.id === holder) onOwnReboot?.()
  }

  /** Whether the member, its record and its node are unchanged since a heartbeat that had nothing to write. */
  #isStillInSync({ info, tags, probeKey, bootId }: Heartbeat): boolean {
    const { members, nodes } = this.#deps.catalog
    const record = members.get(info.id)
    return (
      record !== undefined
      // Without the node, a name such as "db1" would select the topic of a node whose ID starts with it.
      && nodes.withId(info.id)?.node === info.name
      && nodes.topics.one(info.name).index <= (this.#inSyncAt.get(record) ?? 0)
      && sameData(record.info, info)
      && sameData(record.tags, tags)
      && record.probeKey === probeKey
      && record.bootId === bootId
    )
  }

  /** Renews the member's current lease. Resolves with false if this heartbeat cannot use it. */
  #renewLease({ info }: Heartbeat, marker: LeaseMarker, known: MemberRecord | undefined): Promise<boolean> {
    if (!info.server) return this.#leaseGroups.recordHeartbeat(info.id, marker)
    // A server that was previously a client agent still has a shared lease.
    return known?.info.server === true ? this.#deps.catalog.keepAlive(marker.lease, marker.ttl) : Promise.resolve(false)
  }

  async #grantSharedLease(arrival: MemberArrival, ttl: Duration): Promise<void> {
    const { catalog, holder } = this.#deps
    const lease = await this.#leaseGroups.add(arrival.info.id, ttl)
    await catalog.execute(memberAlive({ ...arrival, mark: { lease, ttl, holder } }), heartbeatCause(arrival))
  }

  /** @param marker the marker of the lease being replaced */
  async #grantOwnLease(arrival: MemberArrival, ttl: Duration, marker: LeaseMarker | undefined): Promise<void> {
    const { catalog, holder } = this.#deps
    const lease = await catalog.lease(timings(ttl).markerMs)
    try {
      await catalog.execute(memberAlive({ ...arrival, mark: { lease, ttl, holder } }), heartbeatCause(arrival))
    } catch (error) {
      await this.#revoke(lease, ttl)
      throw error
    }
    if (marker !== undefined) await this.#revoke(marker.lease, marker.ttl)
  }

  /** An unused lease expires on its own. */
  async #revoke(lease: LeaseId, ttl: Duration): Promise<void> {
    try {
      await this.#deps.catalog.revoke(lease, ttl)
    } catch (error) {
      this.#deps.log.debug('failed to revoke an unused lease', { error: errorMessage(error) })
    }
  }

  #withoutLease(beat: CheckedHeartbeat): CatalogCommand<boolean> {
    const arrival = this.#arrival(beat)
    return beat.isAddressLost === true
      ? memberWithoutAddress(arrival, this.#deps.reconnectTimeout)
      : memberAlive(arrival)
  }

  #arrival(beat: CheckedHeartbeat): MemberArrival {
    const service = consulService(beat.info)
    return {
      ...beat,
      countsAsAlive: this.#deps.countsAsAlive,
      now: this.#deps.clock.now(),
      ...(service !== undefined && { service }),
    }
  }

  #logJoinOrReturn({ info: { name, id, address } }: Heartbeat, before: string | undefined): void {
    if (before === 'alive') return
    this.#deps.log.debug(before === undefined ? 'a member has joined' : 'a member is back', {
      node: name,
      id,
      address,
    })
  }
}

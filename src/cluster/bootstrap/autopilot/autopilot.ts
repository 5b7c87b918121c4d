import type { Clock } from '../../../lib/async/clock.js'
import { errorMessage } from '../../../lib/errors.js'
import type { Logger } from '../../../lib/telemetry/index.js'
import { fixedTimings } from '../../timings.js'
import type { AutopilotHealth, ServerRaftStatus } from '../../server-messages.js'
import type { AutopilotConfiguration, MemberStatus, RaftServer, ServerHealth, ServerInfo } from '../../types.js'
import { failureTolerance, isHealthy, removableServers } from './health-rules.js'
import { effectiveConfiguration } from './stored-configuration.js'
import type { ConfigurationStore } from './types.js'

export interface AutopilotOptions {
  readonly clock: Clock
  readonly log: Logger
  readonly configurationStore: ConfigurationStore
  /** Returns the Raft members. `id` is a node ID, or '' for a learner whose etcd has never started. */
  readonly servers: () => readonly RaftServer[]
  /** Returns a server's description by node ID. */
  readonly knownServer: (id: string) => ServerInfo | undefined
  /** Fetches a server's Raft status. Rejects if the server does not respond. */
  readonly raftStatus: (server: RaftServer) => Promise<ServerRaftStatus>
  /** Returns a server's membership status, or undefined if it is not known yet. */
  readonly memberStatus: (id: string) => MemberStatus | undefined
  /** Whether a server's copy of the data is known to be damaged. */
  readonly isDamaged: (id: string) => boolean
  /** Returns the milliseconds since the last contact with a server, or undefined for an unknown server. */
  readonly msSinceContact: (id: string) => number | undefined
  /** Whether a server's etcd responds, even if its agent does not. Checked just before removal. */
  readonly etcdResponds: (server: { readonly id: string; readonly address: string }) => Promise<boolean>
  /** Removes a server from Raft. Resolves with false if it is not a member. */
  readonly remove: (id: string) => Promise<boolean>
}

/**
 * In milliseconds: the health check interval, the cleanup interval, how long a server may be silent before it counts
 * as failed, and how long a new one may take to become healthy.
 */
const intervals = { healthCheck: 2000, cleanup: 10_000, failedAfter: fixedTimings.serverFailedMs, start: 5000 }

/** The result of a server's last health check. Times are in monotonic milliseconds. */
interface HealthRecord {
  readonly health: ServerHealth
  /** When `health.healthy` last changed; -Infinity if the server has been healthy since its start. */
  readonly healthChangedAt: number
  /** The time of the first check; -Infinity once the server has been healthy. */
  readonly startingSince: number
  /** The last status that the server reported, possibly in an earlier check. */
  readonly raftStatus: ServerRaftStatus | undefined
  readonly lastContactAt: number | undefined
  readonly responded: boolean
  /** A server that has just joined Raft again is silent only since then, although it is still listed as failed. */
  readonly firstCheckAt: number
}

/**
 * Consul's autopilot for etcd: evaluates the health of the servers and, on the leader, removes dead ones from Raft.
 * Each server is an agent plus a separate etcd process, and either can be down without the other.
 */
export class Autopilot {
  readonly #options: AutopilotOptions
  readonly #healthById = new Map<string, HealthRecord>()
  #pendingCheck: Promise<void> | undefined
  #lastCheckAt = -Infinity
  #lastCleanupAt: number | undefined
  #leadingSince: number | undefined
  #configuration: AutopilotConfiguration

  constructor(options: AutopilotOptions) {
    this.#options = options
    this.#configuration = options.configurationStore.initial
  }

  /**
   * Runs the work that is due. `leadingSince` is when this server became leader, in monotonic milliseconds, or
   * undefined if it is not the leader. If it differs from the last call's, all health results are discarded.
   */
  async tick(leadingSince: number | undefined): Promise<void> {
    if (leadingSince !== this.#leadingSince) {
      this.#leadingSince = leadingSince
      this.#healthById.clear()
      this.#lastCheckAt = -Infinity
      this.#lastCleanupAt = leadingSince
    }
    const now = this.#options.clock.monotonic()
    if (leadingSince === undefined) return
    if (now - this.#lastCheckAt >= intervals.healthCheck) await this.#checkHealth()
    if (now - (this.#lastCleanupAt ?? now) >= intervals.cleanup) {
      this.#lastCleanupAt = now
      await this.#removeDeadServers()
    }
  }

  /**
   * Returns the latest health results. A follower does not check periodically, so it checks on demand unless its
   * results are recent. Results from before a change of the Raft configuration or the leader are never returned.
   */
  async health(): Promise<AutopilotHealth> {
    const age = this.#options.clock.monotonic() - this.#lastCheckAt
    // The results are too old to show the servers' health or how long they have been silent.
    if (this.#leadingSince === undefined && age > intervals.failedAfter) this.#healthById.clear()
    if (this.#healthById.size === 0 || (this.#leadingSince === undefined && age >= intervals.healthCheck))
      await this.#checkHealth()
    // A check in progress may have started before the change.
    if (this.#isOutdated()) await this.#pendingCheck
    if (this.#isOutdated()) await this.#checkHealth()
    const servers = [...this.#healthById.values()].map(({ health }) => health)
    return {
      healthy: servers.length > 0 && servers.every(({ healthy }) => healthy),
      failureTolerance: failureTolerance(servers),
      servers,
    }
  }

  /**
   * Whether a learner may be promoted to voter: immediately while the leader is new, otherwise as soon as it is
   * healthy. A learner that was unhealthy beyond its start must first stay healthy for the stabilization time.
   */
  canPromote(id: string): boolean {
    const now = this.#options.clock.monotonic()
    const stabilizationTime = this.#configuration.serverStabilizationTime
    if (this.#leadingSince === undefined || now - this.#leadingSince < 1.1 * stabilizationTime) return true
    const record = this.#healthById.get(id)
    return record?.health.healthy === true && now - record.healthChangedAt >= stabilizationTime
  }

  /** Whether the Raft servers, their voter status or the leader have changed since the last health check. */
  #isOutdated(): boolean {
    const raftServers = this.#options.servers().filter(({ id }) => id !== '')
    const differs = ({ id, leader, voter }: RaftServer): boolean => {
      const health = this.#healthById.get(id)?.health
      return health?.leader !== leader || health.voter !== voter
    }
    return raftServers.length !== this.#healthById.size || raftServers.some(differs)
  }

  #checkHealth(): Promise<void> {
    this.#pendingCheck ??= this.#checkAllServers().finally(() => {
      this.#pendingCheck = undefined
    })
    return this.#pendingCheck
  }

  async #checkAllServers(): Promise<void> {
    const { clock, configurationStore, servers, raftStatus } = this.#options
    this.#lastCheckAt = clock.monotonic()
    try {
      // A follower only reports health, so it must not wait for a leader.
      const stale = this.#leadingSince === undefined
      this.#configuration = (await effectiveConfiguration(configurationStore, { stale })).configuration
    } catch (error) {
      this.#options.log.debug('failed to read the autopilot configuration', {
        reason: errorMessage(error),
      })
    }
    const raftServers = servers().filter(({ id }) => id !== '')
    const raftStatuses = await Promise.all(raftServers.map(server => raftStatus(server).catch(() => undefined)))
    const leader = raftStatuses.find((_, i) => raftServers[i]?.leader === true) ?? highestPosition(raftStatuses)
    for (const id of this.#healthById.keys())
      if (!raftServers.some(server => server.id === id)) this.#healthById.delete(id)
    raftServers.forEach((server, i) => {
      this.#updateHealth(server, raftStatuses[i], { term: leader?.term ?? -1, index: leader?.index ?? 0 })
    })
  }

  #updateHealth(
    server: RaftServer,
    raftStatus: ServerRaftStatus | undefined,
    leader: { readonly term: number; readonly index: number },
  ): void {
    const { clock, knownServer } = this.#options
    const now = clock.monotonic()
    const previous = this.#healthById.get(server.id)
    const lastContactAt =
      raftStatus === undefined || raftStatus.lastContact < 0 ? previous?.lastContactAt : now - raftStatus.lastContact
    const latestStatus = raftStatus ?? previous?.raftStatus
    const observed = {
      status: this.#memberStatus(server, raftStatus !== undefined),
      lastContact: lastContactAt === undefined ? undefined : now - lastContactAt,
      lastTerm: latestStatus?.term ?? 0,
      lastIndex: latestStatus?.index ?? 0,
    }
    // A non-voter has a new copy, although the tag of its previous one may remain.
    const isDamaged = server.voter && this.#options.isDamaged(server.id)
    const healthy = !isDamaged && isHealthy(observed, leader, this.#configuration)
    const changed = previous?.health.healthy !== healthy
    const health: ServerHealth = {
      id: server.id,
      name: server.node,
      address: server.address,
      version: knownServer(server.id)?.build ?? '',
      leader: server.leader,
      voter: server.voter,
      ...observed,
      healthy,
      stableSince: changed ? clock.now() : previous.health.stableSince,
    }
    const startingSince = previous?.startingSince ?? now
    const hasStarted = healthy && now - startingSince < intervals.start
    this.#healthById.set(server.id, {
      health,
      healthChangedAt: hasStarted ? -Infinity : changed ? now : previous.healthChangedAt,
      startingSince: healthy ? -Infinity : startingSince,
      raftStatus: latestStatus,
      firstCheckAt: previous?.firstCheckAt ?? this.#lastCheckAt,
      lastContactAt,
      responded: raftStatus !== undefined,
    })
  }

  #memberStatus({ id, voter }: RaftServer, responds: boolean): MemberStatus {
    // A non-voter cannot yet set its own member status back to alive, so its promotion must not depend on that.
    if (!voter && responds) return 'alive'
    const status = this.#options.memberStatus(id)
    if (status !== undefined) return status
    if (responds) return 'alive'
    return (this.#options.msSinceContact(id) ?? Infinity) > intervals.failedAfter ? 'failed' : 'alive'
  }

  async #removeDeadServers(): Promise<void> {
    if (!this.#configuration.cleanupDeadServers) return
    const servers = await Promise.all(
      [...this.#healthById.values()].map(async ({ health, responded, lastContactAt, firstCheckAt }) => {
        const silentMs = this.#options.clock.monotonic() - (lastContactAt ?? firstCheckAt)
        // A restarted server is listed as failed until its next heartbeat.
        const seemsDead =
          health.status === 'left' || (health.status === 'failed' && !responded && silentMs > intervals.failedAfter)
        const dead = seemsDead && (health.status === 'left' || !(await this.#options.etcdResponds(health)))
        return {
          id: health.id,
          voter: health.voter,
          dead,
          responds: !dead && (seemsDead || (lastContactAt !== undefined && silentMs <= intervals.failedAfter)),
        }
      }),
    )
    for (const id of removableServers(servers, this.#configuration.minQuorum)) {
      try {
        if (await this.#options.remove(id))
          this.#options.log.warn('removed a dead server from Raft', {
            server: this.#options.knownServer(id)?.name ?? id,
            id,
          })
      } catch (error) {
        this.#options.log.warn('failed to remove a dead server from Raft', { id, error: errorMessage(error) })
      }
    }
  }
}

/**
 * Returns a lower bound for the leader's position from the other servers. The leader's agent may be down while its etcd
 * still leads.
 */
function highestPosition(
  raftStatuses: readonly (ServerRaftStatus | undefined)[],
): { readonly term: number; readonly index: number } | undefined {
  const known = raftStatuses.filter(one => one !== undefined)
  return known.length === 0
    ? undefined
    : { term: Math.max(...known.map(({ term }) => term)), index: Math.max(...known.map(({ index }) => index)) }
}

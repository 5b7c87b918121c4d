import type { Clock } from '../../../lib/async/clock.js'
import { errorMessage } from '../../../lib/errors.js'
import type { Logger } from '../../../lib/telemetry/index.js'
import type { ServerRaftStatus } from '../../server-messages.js'
import type { AutopilotConfiguration, MemberStatus, RaftServer, ServerHealth, ServerInfo } from '../../types.js'
import { failureTolerance, isHealthy, removableServers } from './health-rules.js'
import { effectiveConfiguration } from './stored-configuration.js'
import type { ConfigurationStore } from './types.js'

export interface AutopilotOptions {
  readonly clock: Clock
  readonly log: Logger
  readonly configuration: ConfigurationStore
  readonly servers: () => readonly RaftServer[]
  /** Returns a server's description by node ID. */
  readonly known: (id: string) => ServerInfo | undefined
  /** Fetches a server's Raft status. Rejects if the server does not respond. */
  readonly standing: (server: RaftServer) => Promise<ServerRaftStatus>
  /** Returns a server's membership status, or undefined if it is not known yet. */
  readonly memberStatus: (id: string) => MemberStatus | undefined
  /** Returns the milliseconds since the last contact with a server, or undefined for an unknown server. */
  readonly silence: (id: string) => number | undefined
  /** Whether a server's etcd responds, even if its agent does not. Checked just before removal. */
  readonly etcdResponds: (server: { readonly id: string; readonly address: string }) => Promise<boolean>
  readonly remove: (id: string) => Promise<boolean>
}

/**
 * In milliseconds: the health check interval, the cleanup interval, and how long a server may be silent before it
 * counts as failed.
 */
const intervals = { examination: 2000, cleanup: 10_000, silent: 15_000 }

/** The result of a server's last health check. Times are in monotonic milliseconds. */
interface Examined {
  readonly health: ServerHealth
  /** -Infinity if the server has been healthy since its first check. */
  readonly since: number
  readonly standing: ServerRaftStatus | undefined
  readonly heard: number | undefined
  readonly answered: boolean
}

/** A leader task that evaluates the health of the servers and removes dead ones from Raft. */
export class Autopilot {
  readonly #options: AutopilotOptions
  readonly #examined = new Map<string, Examined>()
  #examining: Promise<void> | undefined
  #lastExamination = -Infinity
  #lastCleanup: number | undefined
  #leading: number | undefined
  #configuration: AutopilotConfiguration

  constructor(options: AutopilotOptions) {
    this.#options = options
    this.#configuration = options.configuration.initial
  }

  /**
   * Runs the work that is due. `leadingSince` is when this server became leader, in monotonic milliseconds, or
   * undefined if it is not the leader. A change discards all results.
   */
  async tend(leadingSince: number | undefined): Promise<void> {
    if (leadingSince !== this.#leading) {
      this.#leading = leadingSince
      this.#examined.clear()
      this.#lastExamination = -Infinity
      this.#lastCleanup = leadingSince
    }
    const now = this.#options.clock.monotonic()
    if (leadingSince === undefined) return
    if (now - this.#lastExamination >= intervals.examination) await this.#examine()
    if (now - (this.#lastCleanup ?? now) >= intervals.cleanup) {
      this.#lastCleanup = now
      await this.#cleanUp()
    }
  }

  /**
   * Returns the latest health results. A follower does not check periodically, so it checks on demand unless its
   * results are recent. Results from before a change of the Raft configuration or the leader are never returned.
   */
  async health(): Promise<{
    readonly healthy: boolean
    readonly failureTolerance: number
    readonly servers: readonly ServerHealth[]
  }> {
    const age = this.#options.clock.monotonic() - this.#lastExamination
    // The results are too old to show the servers' health or how long they have been silent.
    if (this.#leading === undefined && age > intervals.silent) this.#examined.clear()
    if (this.#examined.size === 0 || (this.#leading === undefined && age >= intervals.examination))
      await this.#examine()
    // A check in progress may have started before the change.
    if (this.#isOutdated()) await this.#examining
    if (this.#isOutdated()) await this.#examine()
    const servers = [...this.#examined.values()].map(({ health }) => health)
    return {
      healthy: servers.length > 0 && servers.every(({ healthy }) => healthy),
      failureTolerance: failureTolerance(servers),
      servers,
    }
  }

  /**
   * Whether a learner may be promoted to voter: immediately while the leader is new, otherwise as soon as it is
   * healthy. A learner that has been unhealthy since it joined must first stay healthy for the stabilization time.
   */
  mayVote(id: string): boolean {
    const now = this.#options.clock.monotonic()
    const time = this.#configuration.serverStabilizationTime
    if (this.#leading === undefined || now - this.#leading < 1.1 * time) return true
    const found = this.#examined.get(id)
    return found?.health.healthy === true && now - found.since >= time
  }

  #isOutdated(): boolean {
    const present = this.#options.servers().filter(({ id }) => id !== '')
    const differs = ({ id, leader, voter }: RaftServer): boolean => {
      const health = this.#examined.get(id)?.health
      return health?.leader !== leader || health.voter !== voter
    }
    return present.length !== this.#examined.size || present.some(differs)
  }

  #examine(): Promise<void> {
    this.#examining ??= this.#examineAll().finally(() => {
      this.#examining = undefined
    })
    return this.#examining
  }

  async #examineAll(): Promise<void> {
    const { clock, configuration, servers, standing } = this.#options
    this.#lastExamination = clock.monotonic()
    try {
      this.#configuration = (await effectiveConfiguration(configuration)).configuration
    } catch (error) {
      this.#options.log.debug('failed to read the autopilot configuration', {
        reason: errorMessage(error),
      })
    }
    const present = servers().filter(({ id }) => id !== '')
    const standings = await Promise.all(present.map(server => standing(server).catch(() => undefined)))
    const leader = standings.find((_, i) => present[i]?.leader === true) ?? furthest(standings)
    for (const id of this.#examined.keys()) if (!present.some(server => server.id === id)) this.#examined.delete(id)
    present.forEach((server, i) => {
      this.#updateHealth(server, standings[i], { term: leader?.term ?? -1, index: leader?.index ?? 0 })
    })
  }

  #updateHealth(
    server: RaftServer,
    standing: ServerRaftStatus | undefined,
    leader: { readonly term: number; readonly index: number },
  ): void {
    const { clock, known } = this.#options
    const now = clock.monotonic()
    const before = this.#examined.get(server.id)
    const heard = standing === undefined || standing.lastContact < 0 ? before?.heard : now - standing.lastContact
    const last = standing ?? before?.standing
    const facts = {
      status: this.#status(server, standing !== undefined),
      lastContact: heard === undefined ? undefined : now - heard,
      lastTerm: last?.term ?? 0,
      lastIndex: last?.index ?? 0,
    }
    const healthy = isHealthy(facts, leader, this.#configuration)
    const changed = before?.health.healthy !== healthy
    const health: ServerHealth = {
      id: server.id,
      name: server.node,
      address: server.address,
      version: known(server.id)?.build ?? '',
      leader: server.leader,
      voter: server.voter,
      ...facts,
      healthy,
      stableSince: changed ? clock.now() : before.health.stableSince,
    }
    this.#examined.set(server.id, {
      health,
      since: before === undefined && healthy ? -Infinity : changed ? now : before.since,
      standing: last,
      heard,
      answered: standing !== undefined,
    })
  }

  #status({ id, voter }: RaftServer, answers: boolean): MemberStatus {
    // A non-voter cannot announce that it is back, so its promotion must not depend on that.
    if (!voter && answers) return 'alive'
    const status = this.#options.memberStatus(id)
    if (status !== undefined) return status
    if (answers) return 'alive'
    return (this.#options.silence(id) ?? Infinity) > intervals.silent ? 'failed' : 'alive'
  }

  async #cleanUp(): Promise<void> {
    if (!this.#configuration.cleanupDeadServers) return
    const servers = await Promise.all(
      [...this.#examined.values()].map(async ({ health, answered, heard }) => {
        const silent = this.#options.clock.monotonic() - (heard ?? this.#leading ?? 0)
        // A restarted server is listed as failed until its next heartbeat.
        const seemsDead =
          health.status === 'left' || (health.status === 'failed' && !answered && silent > intervals.silent)
        const dead = seemsDead && (health.status === 'left' || !(await this.#options.etcdResponds(health)))
        return {
          id: health.id,
          voter: health.voter,
          dead,
          answers: !dead && (seemsDead || (heard !== undefined && silent <= intervals.silent)),
        }
      }),
    )
    for (const id of removableServers(servers, this.#configuration.minQuorum)) {
      try {
        if (await this.#options.remove(id))
          this.#options.log.warn('removed a dead server from Raft', {
            server: this.#options.known(id)?.name ?? id,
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
function furthest(
  standings: readonly (ServerRaftStatus | undefined)[],
): { readonly term: number; readonly index: number } | undefined {
  const known = standings.filter(one => one !== undefined)
  return known.length === 0
    ? undefined
    : { term: Math.max(...known.map(({ term }) => term)), index: Math.max(...known.map(({ index }) => index)) }
}

import { startSessionReaper, type Catalog } from '../../catalog/index.js'
import { startTokenReaper } from '../../acl/store/index.js'
import type { MusterError } from '../../lib/errors.js'
import type { RpcServer } from '../rpc/index.js'
import { raftAddress } from '../addresses.js'
import type { JoinFailure } from '../join-failure.js'
import type { ClusterOperator, Member, Membership, MemberStatus, RestartPlan, ServerInfo } from '../types.js'
import { openInvestigator } from './open-investigator.js'
import { registerProbeHandler } from './probes/probe.js'
import { isCloneError } from '../clone-error.js'
import { replacedAgent } from './clone-guard.js'
import { registerMembershipHandlers } from './rpc-handlers.js'
import { catalogAutopilotStore } from './autopilot-configuration.js'
import { electionOf, type Election } from './election.js'
import { HeartbeatProcessor } from './leases/heartbeats.js'
import { joinLan, joinWan } from './server-join.js'
import { livenessTask } from './liveness-task.js'
import { NoRaftOperator } from './no-raft-operator.js'
import { byName, wanMember } from '../member-entries.js'
import { machineFields } from './machine-fields.js'
import { damagedTag } from '../../model/catalog/health.js'
import { serverTags } from '../member-tags.js'
import { MemberLists } from './member-lists.js'
import { OverloadMonitor } from './overload-monitor.js'
import { removePreviousIds } from './previous-ids.js'
import { membershipStats } from './membership-stats.js'
import { LocalHeartbeat } from './leases/local-heartbeat.js'
import { reconcileTask } from './reconcile-task.js'
import { Departures } from './departures.js'
import { renewAtLeader } from './session-renewals.js'
import { LeaderTasks } from './leader-tasks.js'
import type { MembershipOptions } from './types.js'
import type { Cause } from '../../model/changes.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'

/** Without a quorum, as after a change of address, a request to etcd can outlast this server's membership in Raft. */
const closeTimeoutMs = 2000

/**
 * A server's side of cluster membership. Members are catalog records, alive while heartbeats renew their leases. One
 * that sends none can stay alive for a while, and its `absence` records why: it is `restarting`, or it is `silent` but
 * responds to probes. With the `raft` store each server runs an etcd member, and `formation` bootstraps, joins and
 * leaves that etcd cluster. `calls` holds the RPC server and clients, without which no other agent can join.
 */
export class ClusterMembership implements Membership {
  readonly operator: ClusterOperator
  readonly #options: MembershipOptions
  readonly #catalog: Catalog
  readonly #election: Election
  readonly #leaderTasks: LeaderTasks
  readonly #heartbeats: HeartbeatProcessor
  readonly #localHeartbeat: LocalHeartbeat
  readonly #lists: MemberLists
  readonly #overload: OverloadMonitor
  readonly #departures: Departures
  /** When this server started accepting heartbeats, in monotonic milliseconds. */
  #startedAt = 0
  #status: Extract<MemberStatus, 'alive' | 'leaving' | 'left'> = 'alive'
  #isClosed = false

  constructor(options: MembershipOptions) {
    const { catalog, stalls, clock, log, formation } = options
    this.#options = options
    this.#catalog = catalog
    this.#lists = new MemberLists(options, () => this.#status)
    this.#departures = new Departures(options)
    this.#overload = new OverloadMonitor({
      stalls,
      acceptDelayMs: () => options.calls?.server.acceptDelayMs ?? 0,
      isLoaded: () => catalog.loaded,
      clock,
    })
    this.#election = electionOf(options)
    const countsAsAlive = (id: string): boolean =>
      options.store === 'single-server' && id === options.self().id && this.#status === 'alive'
    // No member can fail until it has had time, from `respondingSince`, to send a heartbeat to this server.
    const deps = { ...options, countsAsAlive, respondingSince: () => this.#startedAt }
    // The leases that this server grants to members record it as their `holder`.
    const holder = options.self().id
    const overload = this.#overload
    this.#heartbeats = new HeartbeatProcessor({
      ...deps,
      holder,
      overload,
      replacedAgent: beat => replacedAgent(guard, beat),
    })
    const investigate = openInvestigator(options, this.#lists, { agents: this.#heartbeats.agents, overload })
    const guard = { ...deps, investigate, agentRpc: options.calls?.agentRpc ?? options.calls?.client }
    this.#localHeartbeat = new LocalHeartbeat({ ...deps, beat: () => this.#beat() })
    this.#leaderTasks = new LeaderTasks({
      election: this.#election,
      isCatalogLoaded: () => catalog.loaded,
      clock,
      log,
      leaderTasks: [
        livenessTask({ ...deps, investigate }),
        reconcileTask(deps),
        () => startSessionReaper({ catalog, clock, log }),
        () => startTokenReaper({ catalog, clock, log }),
        ...(options.leaderTasks ?? []),
      ],
    })
    this.operator =
      formation?.operator
      ?? new NoRaftOperator({
        catalog,
        configuration: catalogAutopilotStore(catalog, options.autopilot),
        leader: () => this.leader(),
        since: clock.now(),
        isStoreFailing: options.isStoreFailing,
        servers: () => this.#lists.servers(),
      })
    this.#forwardRenewals()
    if (options.calls !== undefined) this.#registerHandlers(options.calls.server)
  }

  /** Whether this server runs the leader tasks, such as failure detection and session expiry. */
  get isTaskLeader(): boolean {
    return this.#leaderTasks.active
  }

  /** The cluster address of the server that runs the leader tasks, or '' if there is none. */
  get taskLeaderAddress(): string {
    return this.#election.leaderAddress()
  }

  /** How long this server has been overloaded, in milliseconds; 0 if it is not. */
  get overloadedMs(): number {
    return this.#overload.durationMs
  }

  /**
   * The error if another agent has this server's node ID. The member with that ID is then the other agent, so this
   * server must not change it.
   */
  get conflict(): MusterError | undefined {
    return this.#localHeartbeat.conflict
  }

  /** Whether the cluster has rejected this server as a clone, for Raft or as a member. */
  get isClone(): boolean {
    const failures = this.#options.formation?.failures() ?? []
    return isCloneError(this.conflict) || failures.some(({ isClone }) => isClone)
  }

  /** Why the cluster does not accept this server as a member, if it does not. */
  get rejection(): JoinFailure | undefined {
    return this.#localHeartbeat.rejection
  }

  /** Reports that a node's agent dropped its event long poll to this server, so it may have failed. */
  connectionLost(node: string): void {
    this.#heartbeats.connectionLost(node)
  }

  members(): readonly Member[] {
    return this.#departures.refuted.apply(this.#lists.all())
  }

  /** Returns the status of the server with this node ID. */
  statusOf(id: string): MemberStatus {
    return this.#lists.statusOf(id)
  }

  wanMembers(): readonly Member[] {
    const { wan, self } = this.#options
    if (wan !== undefined) return wan.members()
    if (self().ports.wan <= 0) return []
    return this.#lists
      .servers()
      .map(({ info, tags, status }) => wanMember(info, tags, status))
      .sort(byName)
  }

  leader(): string {
    return this.#election.leaderRaftAddress()
  }

  peers(): readonly string[] {
    const { formation } = this.#options
    return formation === undefined ? this.servers().map(raftAddress) : formation.peers()
  }

  datacenters(): readonly string[] {
    return this.#options.wan?.datacenters() ?? [this.#options.self().datacenter]
  }

  servers(): readonly ServerInfo[] {
    const { formation, self } = this.#options
    const servers =
      formation?.servers().filter(({ id }) => (this.#catalog.members.get(id)?.state ?? 'alive') === 'alive')
      ?? this.#lists.servers().flatMap(({ info, status }) => (status === 'alive' ? info : []))
    // A `silent` server responds to probes but cannot write its own heartbeat, so it cannot serve others either.
    return servers.filter(({ id }) => id === self().id || this.#catalog.members.get(id)?.absence?.reason !== 'silent')
  }

  stats(): Promise<Readonly<Record<string, Readonly<Record<string, string>>>>> {
    return membershipStats(this, this.#options)
  }

  join(addresses: readonly string[], wan: boolean): Promise<number> {
    return (wan ? joinWan : joinLan)(this.#options, addresses)
  }

  forceLeave(name: string, prune: boolean, _token?: string, cause: Cause = {}): Promise<void> {
    return this.#departures.forceLeave(name, prune, cause)
  }

  async start(): Promise<void> {
    this.#startedAt = this.#options.clock.monotonic()
    if (this.#options.store === 'single-server') {
      await removePreviousIds(this.#options)
      await this.#heartbeats.registerWithoutLease(this.#ownHeartbeat())
    }
    this.#localHeartbeat.start()
    this.#election.start()
    this.#leaderTasks.start()
  }

  async leave(): Promise<void> {
    const { formation } = this.#options
    this.#status = 'leaving'
    await this.#localHeartbeat.close()
    if (this.conflict !== undefined) return
    this.#leaderTasks.close()
    try {
      if (this.#catalog.loaded || formation === undefined) await this.#departures.removeSelf()
      this.#status = 'left'
      await formation?.leave()
    } catch (error) {
      if (this.#isClosed) throw error
      // The next heartbeat makes this server a member again.
      this.#status = 'alive'
      this.#localHeartbeat.start()
      this.#leaderTasks.start()
      throw error
    }
  }

  /** Stops this server's heartbeats. It stays alive for `grace`, and is marked as failed if it is not back by then. */
  async announceRestart({ grace }: RestartPlan): Promise<void> {
    if (this.#options.store === 'single-server' || !this.#catalog.loaded) return
    await this.#localHeartbeat.close()
    if (this.conflict !== undefined) return
    await this.#departures.markRestarting(this.#options.self().id, { grace, leaves: false })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#leaderTasks.close()
    this.#heartbeats.close()
    this.#catalog.forwardRenewals(undefined)
    const closed = Promise.all([this.#localHeartbeat.close(), this.#election.close()])
    await waitAtMost(this.#options.clock, closeTimeoutMs, closed)
  }

  #forwardRenewals(): void {
    const { catalog, calls, holdTimeout, clock } = this.#options
    catalog.forwardRenewals(id =>
      renewAtLeader(id, {
        isLeader: () => this.#leaderTasks.active,
        renewLocally: session => {
          catalog.sessionRenewed(session)
        },
        leaderAddress: () => this.#election.leaderAddress(),
        client: calls?.client,
        holdTimeout,
        clock,
      }),
    )
  }

  #registerHandlers(server: RpcServer): void {
    const { formation, probeKey, machine } = this.#options
    server.setLoad(() => this.#overload.retryAfterMs)
    registerProbeHandler(server, {
      probeKey,
      isMember: () => this.#status === 'alive' && this.conflict === undefined,
      statusReport: () => (this.#localHeartbeat.isAccepted ? undefined : machine.statusReport()),
    })
    registerMembershipHandlers(server, {
      ...this.#options,
      membership: this,
      lists: this.#lists,
      heartbeats: this.#heartbeats,
      isTaskLeader: () => this.#leaderTasks.active,
      hasLeft: () => this.#status === 'left',
      leave: id => this.#departures.markLeft(id),
      restart: (id, plan) => this.#departures.markRestarting(id, plan),
      handlesHello: formation === undefined,
    })
  }

  #beat(): ReturnType<HeartbeatProcessor['beat']> {
    const beat = this.#ownHeartbeat()
    return this.#options.store === 'single-server'
      ? this.#heartbeats.beatWithoutLease(beat)
      : this.#heartbeats.beat(beat)
  }

  #ownHeartbeat() {
    const { self, expect, formation, probeKey, machine } = this.#options
    const isClone = isCloneError(this.conflict)
    const tags = {
      ...serverTags(self(), expect),
      ...(formation?.isDamaged(self().id) === true && { [damagedTag]: '1' }),
    }
    return { info: self(), tags, probeKey, isClone, ...machineFields(machine) }
  }
}

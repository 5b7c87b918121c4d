import {
  applyStatusReport,
  deregister,
  memberLeft,
  memberRestarting,
  startSessionReaper,
  type Catalog,
} from '../../catalog/index.js'
import { startTokenReaper } from '../../acl/store/index.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { maxAbsenceMs } from '../../model/catalog/health.js'
import type { StatusReport } from '../../model/catalog/status-report.js'
import type { RpcServer } from '../rpc/index.js'
import { raftAddress } from '../addresses.js'
import type { JoinFailure } from '../join-failure.js'
import type { ClusterOperator, Member, Membership, MemberStatus, RestartPlan, ServerInfo } from '../types.js'
import { Investigator } from './probes/investigator.js'
import { registerProbeHandler } from './probes/probe.js'
import { isCloneError } from '../clone-error.js'
import { replacedAgent } from './clone-guard.js'
import { registerMembershipHandlers } from './rpc-handlers.js'
import { catalogAutopilotStore } from './autopilot-configuration.js'
import { LeaseElection, singleServerElection, raftElection, type Election } from './election.js'
import { HeartbeatProcessor } from './leases/heartbeats.js'
import { joinMembers, singleServerJoinError, externalEtcdJoinError } from './lan-join.js'
import { livenessTask } from './liveness-task.js'
import { NoRaftOperator } from './no-raft-operator.js'
import { byName, preferredRecord, wanMember } from '../member-entries.js'
import { machineFields } from './machine-fields.js'
import { serverTags } from '../member-tags.js'
import { MemberLists } from './member-lists.js'
import { OverloadMonitor } from './overload-monitor.js'
import { removePreviousIds } from './previous-ids.js'
import { membershipStats } from './membership-stats.js'
import { LocalHeartbeat } from './leases/local-heartbeat.js'
import { leftMemberTtl, reconcileTask } from './reconcile-task.js'
import { RefutedLeaves } from './refuted-leaves.js'
import { renewAtLeader } from './session-renewals.js'
import { LeaderTasks } from './leader-tasks.js'
import type { MembershipOptions } from './types.js'
import type { Cause } from '../../model/changes.js'

const agentLeft: Cause = { reason: 'its agent left the cluster' }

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
  /** Live members that briefly show as `leaving` after a force-leave. */
  readonly #refuted: RefutedLeaves
  /** When this server started accepting heartbeats, in monotonic milliseconds. */
  #startedAt = 0
  #status: Extract<MemberStatus, 'alive' | 'leaving' | 'left'> = 'alive'

  constructor(options: MembershipOptions) {
    const { catalog, stalls, clock, random, log, reconnectTimeout, formation } = options
    this.#options = options
    this.#catalog = catalog
    this.#lists = new MemberLists(options, () => this.#status)
    this.#refuted = new RefutedLeaves(clock)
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
    const deps = { catalog, countsAsAlive, reconnectTimeout, respondingSince: () => this.#startedAt, clock, log }
    // The leases that this server grants to members record it as their `holder`.
    const [holder, overload] = [options.self().id, this.#overload]
    this.#heartbeats = new HeartbeatProcessor({
      ...deps,
      holder,
      overload,
      stalls,
      random,
      replacedAgent: beat => replacedAgent(guard, beat),
    })
    const investigate = this.#setUpInvestigator()
    const guard = { ...deps, investigate, agentRpc: options.calls?.agentRpc ?? options.calls?.client }
    this.#localHeartbeat = new LocalHeartbeat({ beat: () => this.#beat(), clock, random, log })
    this.#leaderTasks = new LeaderTasks({
      election: this.#election,
      isCatalogLoaded: () => catalog.loaded,
      clock,
      log,
      leaderTasks: [
        livenessTask({ ...deps, stalls, investigate }),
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

  /** Why this server is not a member, if another agent has its node ID. That member is not this server's to change. */
  get conflict(): MusterError | undefined {
    return this.#localHeartbeat.conflict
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
    return this.#refuted.apply(this.#lists.all())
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
    const { formation, self, expect, encrypted, store } = this.#options
    return membershipStats({
      membership: this,
      catalog: this.#catalog,
      formation,
      self: self(),
      expect,
      store,
      encrypted,
    })
  }

  async join(addresses: readonly string[], wan: boolean): Promise<number> {
    const { formation, self, calls, store } = this.#options
    if (wan) return this.#joinWan(addresses)
    if (formation !== undefined) return formation.join(addresses)
    return joinMembers(addresses, {
      self: self(),
      client: calls?.agentRpc ?? calls?.client,
      isMember: id => this.#catalog.members.get(id) !== undefined,
      acceptsServers: store === 'single-server',
      rejection: store === 'single-server' ? singleServerJoinError() : externalEtcdJoinError(),
    })
  }

  async forceLeave(name: string, prune: boolean, _token?: string, cause: Cause = {}): Promise<void> {
    if (!this.#catalog.loaded) await this.#catalog.barrier()
    const { self, formation } = this.#options
    const record = preferredRecord(this.#catalog.members.named(bareName(name, self().datacenter)))
    if (record === undefined) {
      throw new MusterError('CLUSTER_UNKNOWN_MEMBER', `agent: No node found with name '${name}'`, {
        hint: '`muster members` lists the names of all members',
      })
    }
    const { info, state, absence } = record
    // As in Consul, a member that sends heartbeats refutes a forced leave. A client agent briefly shows as leaving.
    if (info.id === self().id || state === 'leaving') return
    if (state === 'alive' && absence === undefined) {
      // Do not change a server's status, since other datacenters use it to choose servers.
      if (!info.server) this.#refuted.add(info.id)
      return
    }
    if (info.server) await formation?.remove(info.id, cause)
    if (state === 'left' && !prune) return
    // Without a TTL, the member is removed at once instead of being listed as left.
    await this.#catalog.execute(memberLeft(info.id, prune ? undefined : leftMemberTtl), cause)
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
    const { formation, self } = this.#options
    this.#status = 'leaving'
    await this.#localHeartbeat.close()
    if (this.conflict !== undefined) return
    this.#leaderTasks.close()
    if (this.#catalog.loaded || formation === undefined) {
      await this.#catalog.execute(memberLeft(self().id, leftMemberTtl), agentLeft)
      await this.#catalog.execute(deregister({ node: self().name }), agentLeft)
    }
    this.#status = 'left'
    await formation?.leave()
  }

  /** Stops this server's heartbeats. It stays alive for `grace`, and is marked as failed if it is not back by then. */
  async announceRestart({ grace }: RestartPlan): Promise<void> {
    if (this.#options.store === 'single-server' || !this.#catalog.loaded) return
    await this.#localHeartbeat.close()
    if (this.conflict !== undefined) return
    await this.#markRestarting(this.#options.self().id, { grace, leaves: false })
  }

  async close(): Promise<void> {
    this.#leaderTasks.close()
    this.#heartbeats.close()
    this.#catalog.forwardRenewals(undefined)
    await Promise.all([this.#localHeartbeat.close(), this.#election.close()])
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

  /** Returns the function that probes members whose leases have expired, to find out whether they are really dead. */
  #setUpInvestigator(): Investigator['investigate'] {
    const { calls, self, catalog, hostResponds, clock, log } = this.#options
    if (calls === undefined) return members => Promise.resolve(members.map(() => 'dead'))
    const { server, client, agentRpc = client } = calls
    const otherServers = (): readonly ServerInfo[] =>
      this.#lists.servers().flatMap(({ info, status }) => (status === 'alive' && info.id !== self().id ? info : []))
    // The next probe brings a new report.
    const onStatusReport = (id: string, report: StatusReport): void => {
      catalog
        .execute(applyStatusReport(id, report, clock.now()), {
          reason: 'its agent reported this in response to a probe',
        })
        .catch((error: unknown) => {
          log.debug('failed to apply the status report of a member', { id, error: errorMessage(error) })
        })
    }
    const local = { catalog, agents: this.#heartbeats.agents, overload: this.#overload, onStatusReport }
    const investigator = new Investigator({ ...local, otherServers, client, agentRpc, hostResponds, clock })
    investigator.register(server)
    return (members, recentMs) => investigator.investigate(members, recentMs)
  }

  /** Records an announced restart. With `leaves`, a member that does not return is marked as left instead of failed. */
  async #markRestarting(id: string, { grace, leaves }: RestartPlan): Promise<void> {
    const since = this.#options.clock.now()
    const until = since + Math.min(grace, maxAbsenceMs)
    await this.#catalog.execute(memberRestarting(id, { reason: 'restarting', since, until, leaves }), {
      reason: 'its agent announced a restart',
    })
  }

  #registerHandlers(server: RpcServer): void {
    const { self, formation, probeKey, machine, log } = this.#options
    server.setLoad(() => this.#overload.retryAfterMs)
    registerProbeHandler(server, {
      probeKey,
      isMember: () => this.#status === 'alive' && this.conflict === undefined,
      statusReport: () => (this.#localHeartbeat.isAccepted ? undefined : machine.statusReport()),
    })
    registerMembershipHandlers(server, {
      membership: this,
      lists: this.#lists,
      heartbeats: this.#heartbeats,
      catalog: this.#catalog,
      isTaskLeader: () => this.#leaderTasks.active,
      hasLeft: () => this.#status === 'left',
      self,
      leave: id => this.#removeMember(id),
      restart: (id, plan) => this.#markRestarting(id, plan),
      handlesHello: formation === undefined,
      log,
    })
  }

  #beat(): ReturnType<HeartbeatProcessor['beat']> {
    const beat = this.#ownHeartbeat()
    return this.#options.store === 'single-server'
      ? this.#heartbeats.beatWithoutLease(beat)
      : this.#heartbeats.beat(beat)
  }

  #ownHeartbeat() {
    const { self, expect, probeKey, machine } = this.#options
    const isClone = isCloneError(this.conflict)
    return { info: self(), tags: serverTags(self(), expect), probeKey, isClone, ...machineFields(machine) }
  }

  #joinWan(addresses: readonly string[]): Promise<number> {
    const { wan, self } = this.#options
    if (wan !== undefined) return wan.join(addresses)
    const { wanAddress, ports } = self()
    return joinMembers(addresses, {
      self: { ...self(), address: wanAddress, ports: { ...ports, lan: ports.wan } },
      client: undefined,
      isMember: () => false,
      rejection: new MusterError('CLUSTER_JOIN_FAILED', 'this agent is not part of a WAN pool', {
        hint: 'the WAN port (ports.serf_wan) is disabled',
      }),
    })
  }

  async #removeMember(id: string): Promise<void> {
    if (id === this.#options.self().id)
      throw new MusterError('CLUSTER_UNKNOWN_MEMBER', 'a server cannot be made to leave by another agent', {
        status: 400,
      })
    await this.#catalog.execute(memberLeft(id, leftMemberTtl), agentLeft)
  }
}

function electionOf({ store, self, formation, catalog, clock, log }: MembershipOptions): Election {
  if (store === 'single-server') return singleServerElection(self)
  if (store === 'external-etcd') return new LeaseElection({ self, catalog, clock, log })
  if (formation === undefined) throw new TypeError('the raft store requires a formation')
  return raftElection(formation, catalog, self)
}

/** Strips the datacenter suffix from a WAN member name. */
const bareName = (name: string, datacenter: string): string =>
  name.endsWith(`.${datacenter}`) ? name.slice(0, -datacenter.length - 1) : name

import {
  deregister,
  memberLeft,
  memberRestarting,
  removeNode,
  startSessionReaper,
  type Catalog,
  type MemberRecord,
} from '../../catalog/index.js'
import { startTokenReaper } from '../../acl/store/index.js'
import { MusterError } from '../../lib/errors.js'
import { maxAbsenceMs, serfHealthCheckId } from '../../model/catalog/health.js'
import type { RpcServer } from '../rpc/index.js'
import { raftAddress } from '../addresses.js'
import type { ClusterOperator, Member, Membership, MemberStatus, RestartPlan, ServerInfo } from '../types.js'
import { Investigator } from './probes/investigator.js'
import { registerProbeHandler } from './probes/probe.js'
import type { Finding } from './probes/suspects.js'
import { registerMembershipHandlers } from './rpc-handlers.js'
import { catalogAutopilotStore } from './autopilot-configuration.js'
import { LeaseElection, singleServerElection, raftElection, type Election } from './election.js'
import { HeartbeatProcessor } from './leases/heartbeats.js'
import { joinMembers, singleServerJoinError, externalEtcdJoinError } from './lan-join.js'
import { livenessTask } from './liveness-task.js'
import { NoRaftOperator } from './no-raft-operator.js'
import { byName, preferredRecord, lanMember, wanMember } from '../member-entries.js'
import { serverTags } from '../member-tags.js'
import { membershipStats } from './membership-stats.js'
import { LocalHeartbeat } from './leases/local-heartbeat.js'
import { leftMemberTtl, reconcileTask } from './reconcile-task.js'
import { RefutedLeaves } from './refuted-leaves.js'
import { renewAtLeader } from './session-renewals.js'
import { LeaderTasks } from './leader-tasks.js'
import type { MembershipOptions } from './types.js'

/**
 * A server's membership. Members are catalog records, alive while heartbeats renew their leases. With the `raft` store
 * each server runs an etcd member, and `formation` bootstraps, joins and leaves that etcd cluster.
 */
export class ClusterMembership implements Membership {
  readonly operator: ClusterOperator
  readonly #options: MembershipOptions
  readonly #catalog: Catalog
  readonly #election: Election
  readonly #leaderTasks: LeaderTasks
  readonly #heartbeats: HeartbeatProcessor
  readonly #localHeartbeat: LocalHeartbeat
  readonly #refuted: RefutedLeaves
  /** When this server started accepting heartbeats, in monotonic milliseconds. */
  #startedAt = 0
  #status: Extract<MemberStatus, 'alive' | 'leaving' | 'left'> = 'alive'
  #cachedList: { readonly at: unknown; readonly status: MemberStatus; readonly members: readonly Member[] } | undefined

  constructor(options: MembershipOptions) {
    const { catalog, clock, random, log, reconnectTimeout, formation } = options
    this.#options = options
    this.#catalog = catalog
    this.#refuted = new RefutedLeaves(clock)
    this.#election = electionOf(options)
    const countsAsAlive = (id: string): boolean =>
      options.store === 'single-server' && id === options.self().id && this.#status === 'alive'
    this.#heartbeats = new HeartbeatProcessor({ catalog, countsAsAlive, holder: options.self().id, clock, random, log })
    this.#localHeartbeat = new LocalHeartbeat({
      beat: () => this.#heartbeats.beat(this.#ownHeartbeat()),
      clock,
      random,
      log,
    })
    const deps = { catalog, countsAsAlive, reconnectTimeout, respondingSince: () => this.#startedAt, clock, log }
    this.#leaderTasks = new LeaderTasks({
      election: this.#election,
      isCatalogLoaded: () => catalog.loaded,
      clock,
      log,
      leaderTasks: [
        livenessTask({ ...deps, investigate: this.#setUpInvestigator() }),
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
        servers: () => this.#serverRecords(),
      })
    catalog.forwardRenewals(id =>
      renewAtLeader(id, {
        isLeader: () => this.#leaderTasks.active,
        renewLocally: session => {
          catalog.sessionRenewed(session)
        },
        leaderAddress: () => this.#election.leaderAddress(),
        client: options.calls?.client,
        holdTimeout: options.holdTimeout,
        clock,
      }),
    )
    if (options.calls !== undefined) this.#registerHandlers(options.calls.server)
  }

  /** Whether this server runs the leader tasks, such as failure detection and session expiry. */
  get isTaskLeader(): boolean {
    return this.#leaderTasks.active
  }

  /** Reports that a node's agent dropped its event long poll to this server, so it may have failed. */
  connectionLost(node: string): void {
    this.#heartbeats.connectionLost(node)
  }

  members(): readonly Member[] {
    return this.#refuted.apply(this.#actualMembers())
  }

  wanMembers(): readonly Member[] {
    const { wan, self } = this.#options
    if (wan !== undefined) return wan.members()
    if (self().ports.wan <= 0) return []
    return this.#serverRecords()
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
      ?? this.#serverRecords().flatMap(({ info, status }) => (status === 'alive' ? info : []))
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

  async forceLeave(name: string, prune: boolean): Promise<void> {
    if (!this.#catalog.loaded) await this.#catalog.barrier()
    const { self, formation } = this.#options
    const record = preferredRecord(this.#catalog.members.named(bareName(name, self().datacenter)))
    if (record === undefined) {
      throw new MusterError('CLUSTER_UNKNOWN_MEMBER', `agent: No node found with name '${name}'`, {
        hint: '`muster members` lists the names of all members',
      })
    }
    const { info, state, absence } = record
    // As in Consul, a live member refutes a forced leave. A client agent only shows as leaving for a moment.
    if (info.id === self().id || state === 'leaving') return
    if (state === 'alive' && absence === undefined) {
      // Do not change a server's status, since other datacenters use it to choose servers.
      if (!info.server) this.#refuted.add(info.id)
      return
    }
    if (info.server) await formation?.remove(info.id)
    if (state === 'left' && !prune) return
    // Without a TTL, the member is removed at once instead of being listed as left.
    await this.#catalog.execute(memberLeft(info.id, prune ? undefined : leftMemberTtl))
  }

  async start(): Promise<void> {
    this.#startedAt = this.#options.clock.monotonic()
    if (this.#options.store === 'single-server') {
      await this.#removePreviousIds()
      await this.#heartbeats.registerWithoutLease(this.#ownHeartbeat())
    } else {
      this.#localHeartbeat.start()
    }
    this.#election.start()
    this.#leaderTasks.start()
  }

  async leave(): Promise<void> {
    const { formation, self } = this.#options
    this.#status = 'leaving'
    await this.#localHeartbeat.close()
    this.#leaderTasks.close()
    if (this.#catalog.loaded || formation === undefined) {
      await this.#catalog.execute(memberLeft(self().id, leftMemberTtl))
      await this.#catalog.execute(deregister({ node: self().name }))
    }
    this.#status = 'left'
    await formation?.leave()
  }

  async announceRestart({ grace }: RestartPlan): Promise<void> {
    if (this.#options.store === 'single-server' || !this.#catalog.loaded) return
    await this.#localHeartbeat.close()
    await this.#markRestarting(this.#options.self().id, { grace, leaves: false })
  }

  async close(): Promise<void> {
    this.#leaderTasks.close()
    this.#heartbeats.close()
    this.#catalog.forwardRenewals(undefined)
    await Promise.all([this.#localHeartbeat.close(), this.#election.close()])
  }

  #setUpInvestigator(): (members: readonly MemberRecord[]) => Promise<readonly Finding[]> {
    const { calls, self, catalog, hostResponds, clock } = this.#options
    if (calls === undefined) return members => Promise.resolve(members.map(() => 'dead'))
    const { server, client, agentRpc = client } = calls
    const otherServers = (): readonly ServerInfo[] =>
      this.#serverRecords().flatMap(({ info, status }) => (status === 'alive' && info.id !== self().id ? info : []))
    const { agents } = this.#heartbeats
    const investigator = new Investigator({ catalog, agents, otherServers, client, agentRpc, hostResponds, clock })
    investigator.register(server)
    return members => investigator.investigate(members)
  }

  async #markRestarting(id: string, { grace, leaves }: RestartPlan): Promise<void> {
    const since = this.#options.clock.now()
    const until = since + Math.min(grace, maxAbsenceMs)
    await this.#catalog.execute(memberRestarting(id, { reason: 'restarting', since, until, leaves }))
  }

  #registerHandlers(server: RpcServer): void {
    const { self, formation, probeKey, log } = this.#options
    registerProbeHandler(server, probeKey, () => this.#status !== 'alive')
    registerMembershipHandlers(server, {
      membership: this,
      members: () => this.#actualMembers(),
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

  #ownHeartbeat() {
    const { self, expect, probeKey } = this.#options
    return { info: self(), tags: serverTags(self(), expect), probeKey }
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
    await this.#catalog.execute(memberLeft(id, leftMemberTtl))
  }

  /** Lists this server with its own status, whatever its record has. Omits left members whose name was reused. */
  #buildMemberList(records: readonly MemberRecord[]): readonly Member[] {
    const self = this.#ownHeartbeat()
    const visible = records.filter(
      ({ info, state }) =>
        info.id !== self.info.id
        && (state !== 'left' || preferredRecord(this.#catalog.members.named(info.name))?.info.id === info.id),
    )
    return [
      ...visible.map(({ info, tags, state, absence }) => ({
        ...lanMember(info, tags, state),
        ...(absence && { absence }),
      })),
      lanMember(self.info, self.tags, this.#status),
    ].sort(byName)
  }

  /** Returns a server's status without building the full member list. An unknown ID counts as `alive`. */
  statusOf(id: string): MemberStatus {
    if (id === this.#options.self().id) return this.#status
    if (this.#catalog.loaded) return this.#catalog.members.get(id)?.state ?? 'alive'
    return this.#membersBeforeCatalog().find(member => member.id === id)?.status ?? 'alive'
  }

  /** Returns the actual members, without the brief `leaving` status that a force-leave gives a live agent. */
  #actualMembers(): readonly Member[] {
    if (!this.#catalog.loaded) return this.#membersBeforeCatalog()
    const at = this.#catalog.members.all()
    if (this.#cachedList?.at !== at || this.#cachedList.status !== this.#status)
      this.#cachedList = { at, status: this.#status, members: this.#buildMemberList(at) }
    return this.#cachedList.members
  }

  #membersBeforeCatalog(): readonly Member[] {
    const { formation, expect } = this.#options
    const self = this.#ownHeartbeat()
    const others = (formation?.servers() ?? [])
      .filter(({ id }) => id !== self.info.id)
      .map(server =>
        lanMember(server, serverTags(server, expect), formation?.isReachable(server.id) === true ? 'alive' : 'failed'),
      )
    return [...others, lanMember(self.info, self.tags, this.#status)].sort(byName)
  }

  #serverRecords(): readonly {
    readonly info: ServerInfo
    readonly tags: Readonly<Record<string, string>>
    readonly status: MemberStatus
  }[] {
    const self = this.#ownHeartbeat()
    const others = this.#catalog.members
      .servers()
      .filter(({ info, state }) => info.id !== self.info.id && state !== 'left')
    return [
      { ...self, status: this.#status },
      ...others.map(({ info, tags, state }) => ({ info: { ...info, server: true as const }, tags, status: state })),
    ]
  }

  /** A single server's store has other server IDs only if its node ID changed. They would hold the name forever. */
  async #removePreviousIds(): Promise<void> {
    const { self, log } = this.#options
    const { id: now } = self()
    const warn = (node: string, previousId: string): void => {
      log.warn('the node ID has changed; removing the catalog entries of this server under its previous ID', {
        node,
        former: previousId,
        now,
      })
    }
    for (const { info } of this.#catalog.members.servers().filter(({ info }) => info.id !== now)) {
      warn(info.name, info.id)
      await this.#catalog.execute(memberLeft(info.id, undefined))
    }
    const previous = [...this.#catalog.nodes.all()].filter(
      ({ node, id }) =>
        id !== ''
        && id !== now
        && this.#catalog.checks.get(node, serfHealthCheckId) !== undefined
        && this.#catalog.services.get(node, 'consul') !== undefined,
    )
    for (const { node, id } of previous) {
      warn(node, id)
      await this.#catalog.execute(removeNode(node, id))
    }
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

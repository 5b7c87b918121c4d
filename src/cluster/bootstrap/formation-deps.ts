// Builds and connects the components of cluster formation: how a server bootstraps, joins and leaves its datacenter's
// etcd cluster.

import { randomUUID } from 'node:crypto'
import type { EtcdAdmin } from '../../store/index.js'
import { Autopilot } from './autopilot/index.js'
import { raftAddress } from '../addresses.js'
import { voterClusterOf } from './formation-record.js'
import { ServerGroup } from './discovery/server-group.js'
import { PortChecks } from './discovery/port-checks.js'
import { RecentFailures } from '../recent-failures.js'
import { HistoryCheck } from './join/history-check.js'
import { Learners } from './join/learners.js'
import { currentRejection, raftRejection } from './join/raft-rejection.js'
import { checkOwnVersion } from './join/version-check.js'
import { callKnownServer, hasCatalogToImport, localServerStatus, type MemberContext } from './member-context.js'
import { methods, type ServerRaftStatus } from '../server-messages.js'
import type { FormationOptions } from './options.js'
import { LocalEtcdMember } from './raft/local-member.js'
import { RaftOperator } from './raft/raft-operator.js'
import { RaftLeaderTasks } from './raft/leader-tasks.js'
import { serversInCatalog, withVoterNames } from './raft/voter-names.js'
import { ClusterSearch } from './discovery/cluster-search.js'
import { PeerSecurityUpdater } from './encryption/peer-security-updater.js'

/** The components that the formation state machine acts on. */
export interface FormationDeps {
  /** Handles handshakes, joins and leave notices between the servers. */
  readonly serverGroup: ServerGroup
  readonly context: MemberContext
  /** Finds a cluster to join, or elects the server that bootstraps one. */
  readonly search: ClusterSearch
  readonly portChecks: PortChecks
  readonly history: HistoryCheck
  readonly raft: RaftOperator
  readonly leaderTasks: RaftLeaderTasks
  /**
   * Passes the other servers' current addresses to the etcd supervisor, which routes peer traffic to them while the
   * Raft member list is outdated. That list cannot change without a quorum.
   */
  readonly updatePeerAddresses: () => void
}

/** How long a failure is reported. Longer than an attempt to bootstrap, so it lasts until the next attempt fails. */
const failureTtlMs = 60_000

/**
 * `onPoll` runs after each poll of the local etcd.
 * @throws MusterError CLUSTER_RECORD
 */
export function createFormationDeps(options: FormationOptions, onPoll: () => void): FormationDeps {
  const { etcdProcess, clock } = options
  const updatePeerAddresses = (): void => {
    for (const info of group.knownServers.others()) etcdProcess.setPeerAddress(info.id, raftAddress(info))
  }
  const group: ServerGroup = new ServerGroup(
    options,
    () => ({
      cluster: voterClusterOf(group.record.data),
      expect: options.expect,
      hasCatalog: hasCatalogToImport(options),
      catalog: options.singleServerCatalog?.summary ?? { records: 0, revision: 0 },
      pendingEtcd: etcdProcess.pendingVersion,
    }),
    updatePeerAddresses,
  )
  const servers = () => [...group.knownServers.list(), ...serversInCatalog(options.catalog)]
  const admin = withVoterNames(etcdProcess.admin, servers)
  const member = new LocalEtcdMember({
    admin,
    clock,
    knownServer: id => group.knownServers.get(id),
    onPoll,
  })
  const context = createMemberContext(options, group, admin, member)
  etcdProcess.setVersionCheck((start, version) => checkOwnVersion(context, start, version))
  return {
    serverGroup: group,
    context,
    search: new ClusterSearch(context, options.expect),
    portChecks: new PortChecks(context),
    history: new HistoryCheck(context),
    updatePeerAddresses,
    ...createRaftOperations(context),
  }
}

const createMemberContext = (
  options: FormationOptions,
  group: ServerGroup,
  admin: EtcdAdmin,
  member: LocalEtcdMember,
): MemberContext => ({
  ...options,
  files: group.files,
  admin,
  member,
  knownServers: group.knownServers,
  isDamaged: options.isDamaged ?? (() => false),
  record: group.record,
  failures: new RecentFailures(options.clock, failureTtlMs),
  rpc: options.client,
  recordRaftChange: (action, id, cause) => {
    const server = id === options.self.id ? options.self : group.knownServers.get(id)
    options.recordChange?.({ Kind: 'raft', Action: action, Node: server?.name, ID: id }, cause)
  },
  signal: group.signal,
  newId: options.newId ?? randomUUID,
  openStore: async () =>
    options.openStore({
      endpoints: [options.etcdProcess.endpoint],
      // Lets the etcd supervisor pause the store's writes during a planned etcd restart.
      setWritePauser: pauser => {
        options.etcdProcess.setWritePauser(pauser)
      },
    }),
})

/** Builds the Raft operator API, which any server serves, and the periodic tasks that only the leader runs. */
function createRaftOperations(context: MemberContext): Pick<FormationDeps, 'raft' | 'leaderTasks'> {
  const { self, etcdProcess, member, knownServers, isDamaged, autopilotStore, clock, log } = context
  const { etcdResponds = address => etcdProcess.isPeerReachable(address) } = context
  const fetchRaftStatus = async (id: string): Promise<ServerRaftStatus> =>
    id === self.id ? localServerStatus(context) : callKnownServer(context, id, methods.status, {})
  const msSinceContact = (id: string): number | undefined => knownServers.msSinceContact(id)
  const autopilot: Autopilot = new Autopilot({
    clock,
    log,
    configurationStore: autopilotStore,
    servers: () => member.raftServers(),
    knownServer: id => knownServers.get(id),
    memberStatus: id => context.memberStatus?.(id) ?? (isRejected(context, id) ? 'left' : undefined),
    isDamaged,
    msSinceContact,
    remove: id => raft.remove(id, { reason: 'autopilot removes dead servers' }),
    etcdResponds: ({ address }) => etcdResponds(address),
    raftStatus: ({ id }) => fetchRaftStatus(id),
  })
  const raft = new RaftOperator({ ...context, self: self.id, autopilot })
  const canPromote = (id: string): boolean => autopilot.canPromote(id)
  const learners = new Learners({
    ...context,
    rejectionOf: id => currentRejection(context, { id, info: knownServers.get(id) }),
    msSinceContact,
    raftStatus: fetchRaftStatus,
    canPromote,
  })
  const security = new PeerSecurityUpdater({
    context,
    raftStatus: fetchRaftStatus,
    moveLeader: to => raft.transferLeaderFromHere(to),
  })
  return { raft, leaderTasks: new RaftLeaderTasks({ context, raft, autopilot, learners, security }) }
}

/** Autopilot removes such a voter like one that has left. It may have been replaced while it was down. */
const isRejected = ({ catalog, self, knownServers }: MemberContext, id: string): boolean =>
  catalog !== undefined
  && raftRejection(catalog, { id, info: id === self.id ? self : knownServers.get(id) }) !== undefined

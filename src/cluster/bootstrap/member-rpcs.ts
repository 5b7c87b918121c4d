// Handlers for the RPCs that the servers of a datacenter send each other to elect the server that bootstraps the etcd
// cluster, to join it, and to operate Raft.

import type { CatalogReads } from '../../catalog/index.js'
import { checkJoinPermission, joinRequirements } from './join/join-permission.js'
import type { RaftCandidate } from './join/raft-rejection.js'
import { MusterError, errorCode } from '../../lib/errors.js'
import type { Admission } from './join/admission.js'
import { handleVoteRequest, isVoteValid, type BootstrapState } from './discovery/bootstrap-votes.js'
import type { PortChecks } from './discovery/port-checks.js'
import { compareLog } from './join/history-check.js'
import { checkJoinerVersion } from './join/version-check.js'
import { runningOriginal } from './join/running-original.js'
import { cloneError } from '../clone-error.js'
import { awaitedVoters } from './raft/first-majority.js'
import type { ServerGroup } from './discovery/server-group.js'
import type { MemberContext } from './member-context.js'
import { methods, type ServerRaftStatus } from '../server-messages.js'
import type { RaftOperator } from './raft/raft-operator.js'
import type { RaftPosition } from './recovery/position.js'
import { serversOnly, openToServers } from '../rpc-requirements.js'
import type { ServerInfo } from '../types.js'
import { unknownPeer } from './raft/unknown-peer.js'
import { versionConflict } from '../../store/etcd/supervisor/index.js'

/** Dependencies of the handlers for server-to-server RPCs. */
export interface MemberRpcDeps {
  readonly context: MemberContext
  /** Adds joining servers to Raft as learners. */
  readonly admission: Admission
  readonly catalog: CatalogReads | undefined
  readonly rejectionOf: (candidate: RaftCandidate) => Promise<Error | undefined>
  readonly operator: RaftOperator
  readonly portChecks: PortChecks
  /** The ID of the cluster in which this server is a voter, if any. */
  readonly cluster: () => string | undefined
  readonly bootstrapState: () => BootstrapState
  /** Persists a changed bootstrap vote before it returns. */
  readonly updateBootstrapState: (bootstrapState: BootstrapState) => void
  /** Reports an etcd version conflict with the server that would bootstrap the cluster. */
  readonly reportConflict: (error: MusterError) => void
  /** Whether this server may cast a bootstrap vote. */
  readonly mayVote: () => boolean
  /** The ID of this server's join attempt in progress, if any. */
  readonly joinAttemptId: () => string | undefined
  /** This server's Raft position during `raft/peers.json` recovery. */
  readonly position: () => RaftPosition | undefined
}

/** Registers the RPCs that servers use during and after cluster formation. */
export function registerServerHandlers(group: ServerGroup, deps: MemberRpcDeps): void {
  registerBootstrapHandlers(group, deps)
  registerJoinHandlers(group, deps)
  registerMemberHandlers(group, deps)
}

function registerBootstrapHandlers(group: ServerGroup, deps: MemberRpcDeps): void {
  const { context, bootstrapState, updateBootstrapState, mayVote, reportConflict, cluster, position } = deps
  methods.requestVote.handle(group, openToServers, async ({ from, hasCatalog, token, etcd }) => {
    const version = await context.etcdProcess.programVersion()
    const clusterId = cluster()
    if (clusterId !== undefined) return { cluster: clusterId }
    if (!mayVote()) return { granted: false, to: '' }
    const candidate = { name: `server ${context.knownServers.get(from)?.name ?? from}`, version: etcd }
    const conflict = versionConflict(
      { name: `server ${context.self.name}`, version, isJoining: true },
      { agreed: undefined, members: [candidate] },
    )
    if (conflict !== undefined) {
      reportConflict(conflict)
      throw conflict
    }
    const { state: nextState, response } = handleVoteRequest(bootstrapState(), { id: from, hasCatalog }, token)
    updateBootstrapState(nextState)
    return response
  })
  methods.verifyVote.handle(group, openToServers, ({ token }) => ({ isValid: isVoteValid(bootstrapState(), token) }))
  methods.recovery.handle(group, openToServers, () => {
    const localPosition = position()
    if (localPosition !== undefined) return localPosition
    throw new MusterError('CLUSTER_NOT_RECOVERING', 'this server is not recovering from raft/peers.json', {
      status: 409,
    })
  })
}

function registerJoinHandlers(group: ServerGroup, deps: MemberRpcDeps): void {
  const { context, admission, cluster, joinAttemptId, catalog, rejectionOf } = deps
  methods.joinRaft.handle(group, joinRequirements, async (request, caller) => {
    const { server, peerUrl, token: attemptId, agentToken, etcd } = request
    const clusterId = cluster()
    if (clusterId === undefined) return { wait: `server ${context.self.name} is not part of the cluster yet` }
    checkDatacenter(server, context.self)
    const rejection = await rejectionOf({ id: server.id, info: server, agentToken })
    // A removed server has no valid token. The other rejections name members, so they follow the authorization.
    if (rejection !== undefined && errorCode(rejection) === 'ACL_DENIED') throw rejection
    if (!caller.isServer() && !(await admission.isKnown(server, attemptId)))
      checkJoinPermission(await caller.authorize(), server, catalog)
    await checkJoinerVersion(context, server, peerUrl, etcd)
    const original = await runningOriginal(context, server.id, peerUrl, catalog)
    if (original !== undefined) throw cloneError(server, original)
    if (rejection !== undefined) throw rejection
    context.knownServers.add(server)
    context.member.expectChange()
    const response = await admission.admit({ server, peerUrl, attemptId }, clusterId)
    return { ...response, minVoters: awaitedVoters(context) }
  })
  methods.joinStatus.handle(group, openToServers, ({ token }) => ({ entering: joinAttemptId() === token }))
  methods.updateAddress.handle(group, serversOnly, async ({ id, peerUrl }) => {
    const original = await runningOriginal(context, id, peerUrl, catalog)
    if (original !== undefined) throw cloneError(original, original)
    assertClusterHasLeader(context)
    const members = await context.admin.members(true)
    const member = members.find(({ name }) => name === id)
    if (member === undefined) throw unknownPeer(`id "${id}"`)
    await context.admin.update(member.id, [peerUrl])
    context.member.expectChange()
  })
}

/** @throws MusterError CLUSTER_WRONG_DATACENTER */
export function checkDatacenter({ name, datacenter }: ServerInfo, self: ServerInfo): void {
  if (datacenter !== self.datacenter)
    throw new MusterError('CLUSTER_WRONG_DATACENTER', `Member '${name}' part of wrong datacenter '${datacenter}'`)
}

function registerMemberHandlers(group: ServerGroup, { context, operator, portChecks, cluster }: MemberRpcDeps): void {
  methods.checkPorts.handle(group, openToServers, request => portChecks.handle(request))
  methods.compareLog.handle(group, serversOnly, request => compareLog(context, request))
  methods.status.handle(group, openToServers, () => localServerStatus(context))
  methods.members.handle(group, openToServers, async () => {
    assertClusterHasLeader(context)
    const members = await context.admin.members(true)
    // Needed for a rolling upgrade from 0.8.0, which ignores a list without `linearizable`.
    return { cluster: cluster() ?? '', members: members.map(({ id }) => id), linearizable: true }
  })
  methods.remove.handle(group, serversOnly, async ({ id, cause = { reason: 'another server requested it' } }) => {
    if (!(await operator.remove(id, cause)))
      throw new MusterError('CLUSTER_UNKNOWN_PEER', 'the server is not a Raft member')
    await context.member.poll()
  })
  methods.moveLeader.handle(group, serversOnly, ({ to }) => operator.transferLeaderFromHere(to))
  methods.health.handle(group, serversOnly, () => operator.healthAsLeader())
  methods.security.handle(group, serversOnly, () => context.etcdProcess.security)
  methods.setSecurity.handle(group, serversOnly, async security => {
    await context.etcdProcess.changePeerSecurity(security)
    context.member.expectChange()
  })
}

/** Returns this server's current Raft status. */
export async function localServerStatus({
  self,
  admin,
  member,
}: Pick<MemberContext, 'self' | 'admin' | 'member'>): Promise<ServerRaftStatus> {
  const status = await admin.status()
  return {
    id: self.id,
    cluster: status.cluster,
    member: status.member,
    leader: status.leader,
    learner: status.learner,
    term: status.term,
    index: status.appliedIndex,
    lastContact: status.leader === '' ? member.lastContact : 0,
  }
}

/** @throws MusterError STORE_NO_LEADER unless the cluster has a leader, which may be another server */
function assertClusterHasLeader({ member }: MemberContext): void {
  if (member.leader.address === '') throw new MusterError('STORE_NO_LEADER', 'No cluster leader')
}

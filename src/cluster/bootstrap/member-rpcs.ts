// Handlers for the RPCs that the servers of a datacenter send each other to elect the server that bootstraps the etcd
// cluster, to join it, and to operate Raft.

import { checkJoinPermission, joinRequirements } from './join/join-permission.js'
import type { RaftCandidate } from './join/raft-rejection.js'
import { MusterError, errorCode } from '../../lib/errors.js'
import type { Admission } from './join/admission.js'
import { handleVoteRequest, isVoteValid } from './discovery/bootstrap-votes.js'
import { compareLog } from './join/history-check.js'
import { checkJoinerVersion } from './join/version-check.js'
import { runningOriginal } from './join/running-original.js'
import { cloneError } from '../clone-error.js'
import { awaitedVoters } from './raft/first-majority.js'
import type { ServerGroup } from './discovery/server-group.js'
import { localServerStatus, type MemberContext } from './member-context.js'
import { methods } from '../server-messages.js'
import { serversOnly, openToServers } from '../rpc-requirements.js'
import { wrongDatacenter } from '../agent-info.js'
import type { FormationDeps } from './formation-deps.js'
import { unknownPeer } from './raft/unknown-peer.js'
import type { FormationPhaseState } from './state-machine/state.js'
import { versionConflict } from '../../store/etcd/supervisor/index.js'

/** Dependencies of the handlers for server-to-server RPCs. */
export interface MemberRpcDeps extends Pick<FormationDeps, 'context' | 'search' | 'raft' | 'portChecks'> {
  /** Adds joining servers to Raft as learners. */
  readonly admission: Admission
  readonly rejectionOf: (candidate: RaftCandidate) => Promise<Error | undefined>
  /** The ID of the cluster in which this server is a voter, if any. */
  readonly cluster: () => string | undefined
  readonly state: () => FormationPhaseState
}

/** Registers the RPCs that servers use during and after cluster formation. */
export function registerServerHandlers(group: ServerGroup, deps: MemberRpcDeps): void {
  registerBootstrapHandlers(group, deps)
  registerJoinHandlers(group, deps)
  registerMemberHandlers(group, deps)
}

function registerBootstrapHandlers(group: ServerGroup, deps: MemberRpcDeps): void {
  const { context, search, cluster, state } = deps
  methods.requestVote.handle(group, openToServers, async ({ from, hasCatalog, token, etcd }) => {
    const version = await context.etcdProcess.programVersion()
    const clusterId = cluster()
    if (clusterId !== undefined) return { cluster: clusterId }
    const mayVote = state().phase === 'searching' && context.record.data.removed !== true
    if (!mayVote) return { granted: false, to: '' }
    const candidate = { name: `server ${context.knownServers.get(from)?.name ?? from}`, version: etcd }
    const conflict = versionConflict(
      { name: `server ${context.self.name}`, version, isJoining: true },
      { agreed: undefined, members: [candidate] },
    )
    if (conflict !== undefined) {
      search.reportConflict(conflict)
      throw conflict
    }
    const { state: nextState, response } = handleVoteRequest(search.state, { id: from, hasCatalog }, token)
    search.setElectionState(nextState)
    return response
  })
  methods.verifyVote.handle(group, openToServers, ({ token }) => ({ isValid: isVoteValid(search.state, token) }))
  methods.recovery.handle(group, openToServers, () => {
    const current = state()
    if (current.phase === 'recovering' && current.position !== undefined) return current.position
    throw new MusterError('CLUSTER_NOT_RECOVERING', 'this server is not recovering from raft/peers.json', {
      status: 409,
    })
  })
}

function registerJoinHandlers(group: ServerGroup, deps: MemberRpcDeps): void {
  const { context, admission, cluster, state, rejectionOf } = deps
  const { catalog } = context
  methods.joinRaft.handle(group, joinRequirements, async (request, caller) => {
    const { server, peerUrl, token: attemptId, agentToken, etcd } = request
    const clusterId = cluster()
    if (clusterId === undefined) return { wait: `server ${context.self.name} is not part of the cluster yet` }
    if (server.datacenter !== context.self.datacenter) throw wrongDatacenter(server)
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
  methods.joinStatus.handle(group, openToServers, ({ token }) => {
    const current = state()
    return { entering: current.phase === 'joining' && current.attemptId === token }
  })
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

function registerMemberHandlers(group: ServerGroup, { context, raft, portChecks, cluster }: MemberRpcDeps): void {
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
    if (!(await raft.remove(id, cause)))
      throw new MusterError('CLUSTER_UNKNOWN_PEER', 'the server is not a Raft member')
    await context.member.poll()
  })
  methods.moveLeader.handle(group, serversOnly, ({ to }) => raft.transferLeaderFromHere(to))
  methods.health.handle(group, serversOnly, () => raft.healthAsLeader())
  methods.security.handle(group, serversOnly, () => context.etcdProcess.security)
  methods.setSecurity.handle(group, serversOnly, async security => {
    await context.etcdProcess.changePeerSecurity(security)
    context.member.expectChange()
  })
}

/** @throws MusterError STORE_NO_LEADER unless the cluster has a leader, which may be another server */
function assertClusterHasLeader({ member }: MemberContext): void {
  if (member.leader.address === '') throw new MusterError('STORE_NO_LEADER', 'No cluster leader')
}

// Removes this server's own etcd member from Raft when the server leaves. `member` caches the local etcd's Raft status.

import { MusterError, errorMessage } from '../../../lib/errors.js'
import type { EtcdMember } from '../../../store/index.js'
import { lanAddress } from '../../addresses.js'
import type { MemberContext } from '../member-context.js'
import { methods } from '../../server-messages.js'
import type { RaftOperator } from '../raft/raft-operator.js'

const cause = { reason: 'it left the cluster' }

/**
 * Removes this server from Raft, unless it is the last voter. Resolves with whether it was removed.
 * @throws MusterError STORE_NO_LEADER without a quorum; the membership then remains, and so must the data
 */
export async function leaveCluster(context: MemberContext, raft: RaftOperator): Promise<boolean> {
  const { self, member, admin } = context
  await member.poll()
  // While the local etcd does not respond, this is the last list that it returned.
  if (isLastVoter(member.members, self.id)) return false
  try {
    return await requestRemoval(context, raft)
  } catch (error) {
    // The other servers may have left at the same time.
    if (member.status !== undefined && isLastVoter(await admin.members(false), self.id)) return false
    throw error
  }
}

const isLastVoter = (members: readonly EtcdMember[], id: string): boolean =>
  members.filter(({ learner }) => !learner).length === 1 && members.some(({ name, learner }) => name === id && !learner)

/**
 * A leader first transfers leadership and lets the new leader remove it. If it committed its own removal, it could stop
 * before the others learn of the commit, and in a two-server cluster the other would wait forever.
 */
async function requestRemoval(
  { self, member, knownServers, rpc, log, admin, recordRaftChange }: MemberContext,
  raft: RaftOperator,
): Promise<boolean> {
  if (member.status === undefined)
    throw new MusterError('STORE_NO_LEADER', 'No cluster leader', {
      hint: "this server's etcd does not respond; stop the server, and run muster force-leave on another one",
    })
  const localMember = member.members.find(({ id }) => id === member.status?.member)
  if (localMember === undefined) return true
  if (member.leader.isSelf) await raft.transferLeader(undefined)
  await member.poll()
  const leader = knownServers.get(member.leaderNodeId)
  if (leader === undefined || leader.id === self.id)
    throw new MusterError('STORE_NO_LEADER', 'No cluster leader', {
      hint: 'leave once the cluster has a leader again, or stop this server',
    })
  try {
    await methods.remove.call(rpc, lanAddress(leader), { id: self.id, cause }, { timeout: 10_000 })
  } catch (error) {
    if (!(error instanceof MusterError)) throw error
    log.debug('failed to ask the leader to remove this server', {
      leader: leader.name,
      reason: errorMessage(error),
    })
    if (error.code === 'CLUSTER_UNKNOWN_PEER') return true
    // The leader's agent may be down while its etcd runs, or the leader may just have left.
    if (isLastVoter(await admin.members(true), self.id)) return false
    await admin.remove(localMember.id)
    recordRaftChange('removed', self.id, cause)
  }
  return true
}

/**
 * Releases the Raft membership of a server that leaves before it has finished joining. The others may already count it
 * as a voter and would wait for it forever. Logs a warning if no server can be notified.
 */
export async function releaseMembership({
  self,
  knownServers,
  rpc,
  log,
}: Pick<MemberContext, 'self' | 'knownServers' | 'rpc' | 'log'>): Promise<void> {
  for (const info of knownServers.others()) {
    try {
      await methods.remove.call(rpc, lanAddress(info), { id: self.id, cause }, { timeout: 10_000 })
      return
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      if (error.code === 'CLUSTER_UNKNOWN_PEER') return
      log.debug('failed to ask a server to remove this one', { server: info.name, reason: errorMessage(error) })
    }
  }
  log.warn('failed to notify any server that this one has stopped joining', {
    hint: 'remove it by running muster operator raft remove-peer on one of them',
  })
}

/*
 * Performs the jobs of action.ts. Each resolves with the machine's next event.
 */

import { announceAddress, recordPeerUrl } from '../join/announce-address.js'
import type { EffectDeps } from './effect-deps.js'
import { voterClusterOf } from '../formation-record.js'
import { joinRaft, wasRemoved } from '../join/join-raft.js'
import { bootstrapCluster } from '../discovery/bootstrap-cluster.js'
import { pause } from '../../../lib/async/pause.js'
import { releaseMembership, leaveCluster } from '../join/leave-cluster.js'
import { stopAndDiscardData, type MemberContext } from '../member-context.js'
import { recover } from '../recovery/recover-cluster.js'
import { loadRecoveryPeers } from '../recovery/recovery-request.js'
import { awaitPromotion, resume, isDamagedAndReplaceable, moveDivergedDataAside } from '../join/resume.js'
import type { Effects } from './runner.js'
import type { DiskState, JobOutcome } from './event.js'

/** How long a silent server that is not a member stays known. */
const nonMemberTimeoutMs = 60_000

/**
 * A voter's periodic job: handshakes with the other servers and checks that this one is still a Raft member. `member`
 * caches the local etcd's Raft status, and `voterSince` is in monotonic milliseconds.
 */
async function checkMembership({ context, history }: EffectDeps, voterSince: number): Promise<JobOutcome> {
  const { knownServers, member, clock, signal, etcdProcess } = context
  await knownServers.handshakeAll(signal)
  recordPeerUrl(context)
  if (await history.afterStart()) {
    const outcome = await moveDivergedDataAside(context)
    // The catalog in memory may have been loaded from that data.
    context.restart()
    return outcome
  }
  const { status } = member
  if (await isDamagedAndReplaceable(context)) return { type: 'membership-lost', reason: 'its data is damaged' }
  if (etcdProcess.state === 'removed') return { type: 'membership-lost', reason: 'the cluster has removed it' }
  if (status !== undefined && member.leader.address === '' && (await wasRemoved(context, status)))
    return { type: 'membership-lost', reason: 'it is no longer a member of the cluster' }
  if (member.leader.address !== '' && clock.monotonic() - voterSince >= nonMemberTimeoutMs) forgetNonMembers(context)
  return { type: 'membership-checked', at: clock.monotonic() }
}

/** Forgets servers that are not members and have been silent for too long. */
function forgetNonMembers({ knownServers, member }: Pick<MemberContext, 'knownServers' | 'member'>): void {
  for (const { id } of knownServers.others()) {
    const isMember = member.members.some(({ name }) => name === id)
    if (!isMember && (knownServers.msSinceContact(id) ?? 0) > nonMemberTimeoutMs) knownServers.forget(id)
  }
}

type Jobs = Effects['jobs']
type StartJobs = Pick<Jobs, 'read-disk' | 'recover' | 'announce-address' | 'resume'>
type MemberJobs = Pick<
  Jobs,
  'search' | 'bootstrap' | 'join' | 'await-promotion' | 'check-membership' | 'pause' | 'discard-data'
>
type ShutdownJobs = Pick<Jobs, 'leave-raft' | 'release-membership' | 'announce-leave' | 'stop-etcd'>

/** Returns the function for each job. */
export const jobEffects = (deps: EffectDeps): Jobs => ({
  ...startJobs(deps),
  ...memberJobs(deps),
  ...shutdownJobs(deps),
})

const startJobs = ({ context, history, dispatch }: EffectDeps): StartJobs => ({
  'read-disk': async () => ({ type: 'disk-read', disk: await readDisk(context) }),
  'recover': async ({ recoveryPeers }) => {
    const outcome = await recover(context, recoveryPeers, raftLogPosition => {
      dispatch({ type: 'log-position-read', position: raftLogPosition })
    })
    return outcome === 'recovered-elsewhere'
      ? { type: 'recovered-elsewhere' }
      : { type: 'recovered', cluster: context.member.status?.cluster ?? '', at: context.clock.monotonic() }
  },
  'announce-address': async () => {
    if ((await announceAddress(context)) === 'cloned')
      return { type: 'membership-lost', reason: 'it is a clone of a server that is running' }
    return { type: 'address-announcement-finished' }
  },
  'resume': () => resume(context, history),
})

function memberJobs(deps: EffectDeps): MemberJobs {
  const { context, search, history } = deps
  const { clock, signal, knownServers, newId } = context
  return {
    'search': async () => {
      const found = await search.runRound()
      if (found === undefined) return { type: 'nothing-discovered' }
      return found.do === 'bootstrap'
        ? { type: 'bootstrap-election-won' }
        : { type: 'cluster-discovered', viaServerId: found.id, attemptId: newId() }
    },
    'bootstrap': async () => ({
      type: 'bootstrapped',
      cluster: await bootstrapCluster(context),
      at: clock.monotonic(),
    }),
    'join': async ({ viaServerId, attemptId }) => {
      const server = knownServers.get(viaServerId)
      const cluster = server === undefined ? undefined : await joinRaft(context, server, attemptId)
      return cluster === undefined ? { type: 'join-incomplete' } : { type: 'joined', cluster, at: clock.monotonic() }
    },
    'await-promotion': () => awaitPromotion(context),
    'check-membership': ({ voterSince }) => checkMembership(deps, voterSince),
    'pause': async ({ ms }) => {
      await pause(clock, ms, signal)
      return { type: 'pause-elapsed' }
    },
    'discard-data': async () => {
      history.forget()
      await stopAndDiscardData(context)
      return { type: 'data-discarded' }
    },
  }
}

const shutdownJobs = ({ context, serverGroup, raft, etcdStop }: EffectDeps): ShutdownJobs => ({
  // A graceful leave, whose failure is reported to the caller.
  'leave-raft': async () => ({ type: 'left-raft', isRemoved: await leaveCluster(context, raft) }),
  // A best-effort removal of this server's etcd member, when a leave has interrupted its join.
  'release-membership': async ({ when }) => {
    const { data } = context.record
    if (when === 'always' || data.joining === true) await releaseMembership(context)
    else if (voterClusterOf(data) !== undefined) return { type: 'membership-retained' }
    return { type: 'membership-released' }
  },
  'announce-leave': async () => {
    await serverGroup.announceLeave()
    return { type: 'leave-announced' }
  },
  'stop-etcd': async () => {
    await etcdStop.promise
    await context.etcdProcess.stop()
    return { type: 'etcd-stopped' }
  },
})

/**
 * Reads the persisted state at startup.
 * @throws MusterError CLUSTER_RECOVERY_FILE if `raft/peers.json` is unusable
 */
async function readDisk(
  context: Pick<MemberContext, 'files' | 'self' | 'etcdProcess' | 'record' | 'log'>,
): Promise<DiskState> {
  const { etcdProcess, record } = context
  // This job starts in the runner's constructor. Yield, so that the server's setup finishes before the disk is read.
  await Promise.resolve()
  const recoveryPeers = loadRecoveryPeers(context)
  const { cluster, bootstrap, peerUrl } = record.data
  return {
    hasData: etcdProcess.hasData,
    recoveryPeers,
    cluster,
    wonBootstrapElection: bootstrap.decided === true,
    addressChanged: peerUrl !== undefined && peerUrl !== etcdProcess.peerUrl,
  }
}

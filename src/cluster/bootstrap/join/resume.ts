// Restarts a server that already has etcd data. The results are events for the cluster formation state machine
// (../state-machine), in which `at` is the current monotonic time.

import { MusterError, errorMessage } from '../../../lib/errors.js'
import { becomeVoter, othersHaveLeader, wasRemoved } from './join-raft.js'
import type { JobOutcome } from '../state-machine/event.js'
import { stopAndDiscardData, type MemberContext } from '../member-context.js'
import type { HistoryCheck } from './history-check.js'

/**
 * Starts etcd as the existing member. If that fails, resolves with `membership-lost` if the server can rejoin without
 * its data, and otherwise rejects with etcd's error.
 */
export async function resume(context: MemberContext, history: HistoryCheck): Promise<JobOutcome> {
  const { etcdProcess, member, clock, log } = context
  if (await history.beforeStart()) {
    try {
      return await moveDivergedDataAside(context)
    } catch (error) {
      // The etcd of a killed agent may still run. The start takes it over, and the check is repeated afterward.
      log.debug('cannot move the diverged data aside yet', { reason: errorMessage(error) })
    }
  }
  try {
    await etcdProcess.start({ how: 'restart' })
  } catch (error) {
    if (error instanceof MusterError && error.code === 'ETCD_REMOVED')
      return { type: 'membership-lost', reason: 'the cluster has removed it' }
    if (await isDamagedAndReplaceable(context)) return { type: 'membership-lost', reason: 'its data is damaged' }
    throw error
  }
  member.start()
  return { type: 'etcd-resumed', at: clock.monotonic() }
}

/** Stops etcd and retains its data, which has writes that the cluster lacks. */
export async function moveDivergedDataAside(context: MemberContext): Promise<JobOutcome> {
  await stopAndDiscardData(context, { hasDiverged: true })
  return { type: 'membership-lost', reason: 'its data has diverged from that of the cluster' }
}

/** Waits for the promotion of a learner that was added before a crash, unless it has since been removed. */
export async function awaitPromotion(context: MemberContext): Promise<JobOutcome> {
  const { knownServers, signal, member, clock } = context
  await knownServers.handshakeAll(signal)
  const cluster = await becomeVoter(context)
  if (cluster !== undefined) return { type: 'joined', cluster, at: clock.monotonic() }
  const { status } = member
  if (!signal.aborted && (status === undefined || (await wasRemoved(context, status))))
    return { type: 'membership-lost', reason: 'it was removed before it became a voter' }
  return { type: 'join-incomplete' }
}

/** Whether the local data is damaged and can be replaced from the other servers. */
export async function isDamagedAndReplaceable(context: MemberContext): Promise<boolean> {
  const { etcdProcess, knownServers, record, signal } = context
  if (!etcdProcess.isDamaged) return false
  await knownServers.handshakeAll(signal)
  return othersHaveLeader(context, record.data.cluster)
}

// Joins this server to an existing etcd cluster, and queries other servers about its membership. In `MemberContext`,
// `member` polls the local etcd's Raft status and `record` is the state persisted in `servers.json`.

import { MusterError, errorMessage } from '../../../lib/errors.js'
import type { ServerInfo } from '../../types.js'
import { lanAddress } from '../../addresses.js'
import { pause } from '../../../lib/async/pause.js'
import { hasCatalogToImport, stopAndDiscardData, pollUntil, type MemberContext } from '../member-context.js'
import { checkRaftPort } from '../discovery/port-checks.js'
import { methods } from '../../server-messages.js'

/** The delay between join requests, and the timeouts for being added as a learner and for being promoted to voter. */
const timingMs = { retry: 300, admission: 30_000, promotion: 120_000 }

/**
 * Joins the cluster through one of its servers: requests to be added as a learner, starts etcd and waits to become a
 * voter. Resolves with the cluster ID, or undefined if the attempt ended without that and must be repeated. A new
 * member must start empty, so any etcd data from an earlier attempt is moved aside first.
 * @param attemptId a random ID, not a credential: the other server calls back with it to verify the request
 */
export async function joinRaft(
  context: MemberContext,
  viaServer: ServerInfo,
  attemptId: string,
): Promise<string | undefined> {
  const { etcdProcess, record, rpc, clock, log, signal, aclToken } = context
  if (etcdProcess.hasData) await stopAndDiscardData(context)
  await assertRaftReachable(context, viaServer)
  const deadline = clock.monotonic() + timingMs.admission
  while (!signal.aborted && clock.monotonic() < deadline) {
    const response = await methods.joinRaft.call(
      rpc,
      lanAddress(viaServer),
      {
        server: context.self,
        peerUrl: etcdProcess.peerUrl,
        token: attemptId,
        agentToken: context.agentToken?.(),
        etcd: await etcdProcess.programVersion(),
      },
      { timeout: 15_000, signal, token: aclToken?.() ?? '' },
    )
    if ('wait' in response) {
      log.debug('waiting to be admitted to Raft', { reason: response.wait })
      context.failures.set('job', { reason: `it waits for its admission: ${response.wait}`, hint: undefined })
      await pause(clock, timingMs.retry, signal)
      continue
    }
    log.info('joining Raft', { cluster: response.cluster, through: viaServer.name })
    context.failures.set('job', undefined)
    record.set({ joining: true, peerUrl: etcdProcess.peerUrl, minVoters: response.minVoters })
    try {
      await etcdProcess.start({ how: 'join', members: response.members })
    } catch (error) {
      // After a shutdown, the leader may still promote this member. Without its data, a cluster of two would then
      // never regain its quorum.
      if (!signal.aborted) await stopAndDiscardData(context)
      throw error
    }
    return await becomeVoter(context)
  }
  return undefined
}

/**
 * Rejects with CLUSTER_JOIN_FAILED if this server cannot reach the Raft port of any server in the cluster. etcd admits
 * one server at a time, so an attempt that cannot succeed would delay the other joining servers.
 */
async function assertRaftReachable(context: MemberContext, viaServer: ServerInfo): Promise<void> {
  const failure = await checkRaftPort(context, viaServer)
  if (failure === undefined) return
  const others = context.knownServers.responding().filter(one => one.id !== viaServer.id && one.cluster !== undefined)
  const failures = await Promise.all(others.map(({ info }) => checkRaftPort(context, info)))
  if (!failures.includes(undefined))
    throw new MusterError('CLUSTER_JOIN_FAILED', failure.reason, { hint: failure.hint ?? '' })
}

/**
 * Waits until the local etcd member is promoted to voter. Returns the cluster ID, or undefined if that does not happen.
 */
export async function becomeVoter(context: MemberContext): Promise<string | undefined> {
  const { etcdProcess, member, record, log } = context
  member.start()
  const hasStopped = (): boolean => etcdProcess.state === 'removed' || etcdProcess.state === 'failed'
  const isVoter = (): boolean => member.status?.learner === false && member.leader.address !== ''
  await pollUntil(context, () => hasStopped() || isVoter(), timingMs.promotion)
  if (!isVoter() || hasStopped()) return undefined
  const cluster = member.status?.cluster ?? ''
  const bootstrapServer = context.knownServers.others().find(({ id }) => id === record.data.bootstrap.vote?.to)
  record.set({ cluster, joining: undefined, removed: undefined, bootstrap: {} })
  log.info('joined Raft as a voter', { cluster })
  if (hasCatalogToImport(context))
    log.warn('the single-server catalog is not imported: the cluster already has a catalog', {
      used:
        bootstrapServer === undefined
          ? 'the catalog of the existing cluster'
          : `the catalog of server ${bootstrapServer.name}`,
    })
  return cluster
}

/** Whether another server in the cluster knows a leader, meaning that the cluster works without this one. */
export async function othersHaveLeader(
  { knownServers, rpc, log, signal }: MemberContext,
  cluster: string | undefined,
): Promise<boolean> {
  for (const other of knownServers.responding().filter(one => one.cluster !== undefined && one.cluster === cluster)) {
    try {
      await methods.members.call(rpc, lanAddress(other.info), {}, { timeout: 2000, signal })
      return true
    } catch (error) {
      log.debug('failed to get the cluster members from a server', {
        server: other.info.name,
        reason: errorMessage(error),
      })
    }
  }
  return false
}

/**
 * Whether the cluster has removed this server's etcd member. True only if the member is missing from a list that a
 * quorum has confirmed.
 */
export async function wasRemoved(
  { knownServers, rpc, log, signal }: MemberContext,
  local: { readonly cluster: string; readonly member: string },
): Promise<boolean> {
  for (const { info, cluster } of knownServers.responding()) {
    if (cluster !== local.cluster) continue
    try {
      const list = await methods.members.call(rpc, lanAddress(info), {}, { timeout: 2000, signal })
      if (list.cluster === cluster && list.members.length > 0 && !list.members.includes(local.member)) return true
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      log.debug('failed to get the cluster members from a server', { server: info.name, reason: errorMessage(error) })
    }
  }
  return false
}

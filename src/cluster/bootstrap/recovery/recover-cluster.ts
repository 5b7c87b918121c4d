import { MusterError } from '../../../lib/errors.js'
import { hostPort, parseHostPort } from '../../../lib/net/host-port.js'
import { lanAddress, raftAddress } from '../../addresses.js'
import { wasRemoved } from '../join/join-raft.js'
import { pause } from '../../../lib/async/pause.js'
import { pollUntil, type MemberContext } from '../member-context.js'
import { methods } from '../../server-messages.js'
import { isAhead, type RaftPosition } from './position.js'
import { isSelf } from './recovery-request.js'
import type { SurvivingServer } from './recovery-file.js'

/**
 * Recovers from the loss of a majority, as a last resort. The surviving servers, which the operator lists in
 * `raft/peers.json`, agree on which has the most complete log. That one continues as a single-member cluster, and the
 * others rejoin from scratch. Resolves with `recovered-here` if this server continued, `recovered-elsewhere` if another
 * did, or `has-quorum` if no recovery was needed.
 * @param publishPosition makes this server's log position available to the other survivors' RPCs
 */
export async function recover(
  context: MemberContext,
  survivors: readonly SurvivingServer[],
  publishPosition: (position: RaftPosition) => void,
): Promise<'recovered-here' | 'recovered-elsewhere' | 'has-quorum'> {
  const { self, etcdProcess, member, log } = context
  const others = survivors.filter(survivor => !isSelf(survivor, self))
  if (others.length > 0) {
    const outcome = await electSurvivor(context, others, publishPosition)
    if (outcome !== 'recovered-here') return outcome
    member.stop()
    await etcdProcess.stop()
  }
  context.record.set({ minVoters: undefined })
  await etcdProcess.start({ how: 'force-new-cluster' })
  member.start()
  if (!(await pollUntil(context, () => member.leader.isSelf)))
    throw new MusterError('CLUSTER_CLOSED', 'the server is stopping')
  context.recordRaftChange('recovered', self.id, { reason: 'from raft/peers.json, as the only server' })
  log.warn('recovered from raft/peers.json as the only server; the others will rejoin', {
    cluster: member.status?.cluster,
  })
  return 'recovered-here'
}

/** Compares Raft log positions with the other survivors until the outcome of {@link recover} is known. */
async function electSurvivor(
  context: MemberContext,
  others: readonly SurvivingServer[],
  publishPosition: (position: RaftPosition) => void,
): Promise<'recovered-here' | 'recovered-elsewhere' | 'has-quorum'> {
  const { self, etcdProcess, member, clock, log, signal } = context
  await etcdProcess.start({ how: 'restart' })
  member.start()
  await pollUntil(context, () => member.status !== undefined)
  // Read the position once, so that all servers compare the same values. As in a Raft election, compare the last entry
  // rather than the last known commit: if enough servers survive, one of their logs holds every acknowledged entry.
  const { term, index } = (await etcdProcess.lastEntry()) ?? {
    term: member.status?.term ?? 0,
    index: member.status?.raftIndex ?? 0,
  }
  const localPosition = { id: self.id, term, index }
  publishPosition(localPosition)
  for (let round = 0; !signal.aborted; round++) {
    await member.poll()
    const { status } = member
    if (status !== undefined && status.leader !== '') return 'has-quorum'
    await context.knownServers.handshakeAll(signal)
    if (etcdProcess.state === 'removed') return 'recovered-elsewhere'
    if (status !== undefined && (await wasRemoved(context, { cluster: status.cluster, member: status.member })))
      return 'recovered-elsewhere'
    const positions = await Promise.all(others.map(other => fetchPosition(context, other)))
    if (positions.every(one => one !== undefined) && positions.every(one => isAhead(localPosition, one)))
      return 'recovered-here'
    if (round % 50 === 25)
      log.warn('waiting for the other servers listed in raft/peers.json', {
        missing: others
          .filter((_, i) => positions[i] === undefined)
          .map(({ address }) => address)
          .join(', '),
      })
    await pause(clock, 200, signal)
  }
  throw new MusterError('CLUSTER_CLOSED', 'the server is stopping')
}

/** Returns another survivor's Raft log position, or undefined if it is not up or not recovering yet. */
async function fetchPosition(
  { self, knownServers, rpc, signal }: MemberContext,
  other: SurvivingServer,
): Promise<RaftPosition | undefined> {
  const known = knownServers.others().find(info => info.id === other.id || raftAddress(info) === other.address)
  const address =
    known === undefined ? hostPort(parseHostPort(other.address, 0)?.host ?? '', self.ports.lan) : lanAddress(known)
  return methods.recovery.call(rpc, address, {}, { timeout: 1000, signal }).catch(() => undefined)
}

import { errorMessage } from '../../../lib/errors.js'
import { lanAddress } from '../../addresses.js'
import { isCloneError } from '../../clone-error.js'
import { pause } from '../../../lib/async/pause.js'
import type { MemberContext } from '../member-context.js'
import { methods } from '../../server-messages.js'

/** `announce` limits how long to try announcing a new address before etcd starts anyway. */
const timingMs = { announce: 1500, call: 2000, retry: 200 }

/**
 * Has another server update this server's changed peer URL in the Raft member list before the local etcd starts, so
 * that the others can reach it immediately. Requires them to have a quorum. On success it persists
 * the URL in `record` (`servers.json`). Returns `cloned` if a server with this ID still runs at the previous address.
 */
export async function announceAddress({
  self,
  etcdProcess,
  knownServers,
  record,
  rpc,
  clock,
  log,
  signal,
}: MemberContext): Promise<'announced' | 'timed-out' | 'cloned'> {
  const deadline = clock.monotonic() + timingMs.announce
  do {
    await knownServers.handshakeAll(signal)
    for (const { info, cluster } of knownServers.responding()) {
      if (cluster === undefined || cluster !== record.data.cluster) continue
      try {
        await methods.updateAddress.call(
          rpc,
          lanAddress(info),
          { id: self.id, peerUrl: etcdProcess.peerUrl },
          { timeout: timingMs.call, signal },
        )
        record.set({ peerUrl: etcdProcess.peerUrl })
        log.info('announced the new address to the cluster', { raft: etcdProcess.peerUrl, through: info.name })
        return 'announced'
      } catch (error) {
        if (isCloneError(error)) return 'cloned'
        log.debug('failed to announce the new address to a server', { server: info.name, reason: errorMessage(error) })
      }
    }
    await pause(clock, timingMs.retry, signal)
  } while (clock.monotonic() < deadline && !signal.aborted)
  return 'timed-out'
}

/**
 * Persists this server's peer URL once the Raft member list has it. If announcing failed, the code that supervises the
 * etcd process updates that list later.
 */
export function recordPeerUrl({ etcdProcess, member, record }: MemberContext): void {
  const localMember = member.members.find(({ id }) => id === member.status?.member)
  if (localMember?.peerUrls.includes(etcdProcess.peerUrl) === true) record.set({ peerUrl: etcdProcess.peerUrl })
}

import { tryStat } from '../../../lib/fs/file-signature.js'
import { revision, type EtcdAdmin, type EtcdStatus } from '../../index.js'
import { databaseFile } from './arguments.js'
import type { PeerResponse } from './http-probes.js'

/** A member's Raft log position, as it logs when starting from its data. */
export interface StartupPosition {
  readonly member: string
  readonly term: number
  readonly index: number
  readonly applied: number
}

/** Parses Raft's `newRaft` startup line; undefined for any other line. */
export function parseStartupPosition(message: string): StartupPosition | undefined {
  const found =
    /^newRaft ([0-9a-f]+) \[.*\], term: (\d+), commit: \d+, applied: (\d+), lastindex: (\d+), lastterm: \d+\]/.exec(
      message,
    )
  return found === null
    ? undefined
    : { member: found[1] ?? '', term: Number(found[2]), applied: Number(found[3]), index: Number(found[4]) }
}

/** Sources of information about an etcd that does not serve clients yet. */
export interface WaitingEtcd {
  /** False as soon as it serves clients. */
  readonly isWaitingForQuorum: () => boolean
  readonly startupPosition: () => StartupPosition | undefined
  readonly fetchPeerMembers: () => Promise<PeerResponse | undefined>
  readonly version: () => string
  readonly directory: string
}

/**
 * Wraps an etcd admin client so that `status` and `members(false)` also work while etcd waits for a quorum after
 * starting. It serves no clients then, so the results come from its peer port and its log. They stay accurate, since
 * nothing changes without a leader.
 */
export function withStartupFallback(admin: EtcdAdmin, waiting: WaitingEtcd): EtcdAdmin {
  return {
    status: async () => (waiting.isWaitingForQuorum() ? ((await statusOf(waiting)) ?? admin.status()) : admin.status()),
    members: async linearizable => {
      if (linearizable || !waiting.isWaitingForQuorum()) return admin.members(linearizable)
      return (await waiting.fetchPeerMembers())?.members ?? admin.members(false)
    },
    addLearner: urls => admin.addLearner(urls),
    promote: id => admin.promote(id),
    remove: id => admin.remove(id),
    update: (id, urls) => admin.update(id, urls),
    moveLeader: to => admin.moveLeader(to),
    clearNoSpaceAlarm: () => admin.clearNoSpaceAlarm(),
    compact: at => admin.compact(at),
    defragment: () => admin.defragment(),
    close: () => {
      admin.close()
    },
  }
}

async function statusOf(waiting: WaitingEtcd): Promise<EtcdStatus | undefined> {
  const startupPosition = waiting.startupPosition()
  const response = await waiting.fetchPeerMembers()
  if (startupPosition === undefined || response === undefined || !waiting.isWaitingForQuorum()) return undefined
  const size = tryStat(databaseFile(waiting.directory))?.size ?? 0
  return {
    member: startupPosition.member,
    cluster: response.cluster,
    leader: '',
    learner: response.members.find(({ id }) => id === startupPosition.member)?.learner ?? false,
    term: startupPosition.term,
    raftIndex: startupPosition.index,
    appliedIndex: startupPosition.applied,
    // A placeholder: the revision is unknown until etcd serves clients.
    revision: revision(1),
    version: waiting.version(),
    size,
    inUse: size,
    alarms: [],
  }
}

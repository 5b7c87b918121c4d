// Detects that this server's Raft log has diverged from the cluster's. Raft rules that out, unless servers are restored
// from disk copies of different ages: a majority of older copies then continues without entries that a newer one has
// committed. etcd does not notice. That member never catches up, or serves other data than the rest.

import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import { MusterError, errorMessage } from '../../../lib/errors.js'
import type { CommittedEntry } from '../../../store/etcd/supervisor/index.js'
import { lanAddress } from '../../addresses.js'
import { methods, type LogComparison } from '../../server-messages.js'
import type { ServerInfo } from '../../types.js'
import type { MemberContext } from '../member-context.js'

/** `start`: how long the check may delay the start of etcd. `call`: the leader may have to read a WAL segment. */
const timingMs = { start: 1000, call: 10_000 }

/** Compares the last entry that this server had committed before its start with the leader's log, once. */
export class HistoryCheck {
  readonly #context: MemberContext
  /** Undefined if there is no entry to compare, or if the comparison is no longer needed. */
  #entry: CommittedEntry | undefined

  constructor(context: MemberContext) {
    this.#context = context
  }

  /** Whether the log has diverged. Call it before etcd starts. False also if no leader responds in time. */
  async beforeStart(): Promise<boolean> {
    const { etcdProcess, knownServers, clock, log } = this.#context
    if (knownServers.others().length === 0) return false
    this.#entry = await etcdProcess.committedEntry().catch((error: unknown) => {
      log.debug('cannot read the last committed Raft entry', { reason: errorMessage(error) })
      return undefined
    })
    return (await waitAtMost(clock, timingMs.start, this.#compare(knownServers.others()))) === true
  }

  /** Like {@link beforeStart}, for a server that has started without a result. Call it periodically. */
  afterStart(): Promise<boolean> {
    const { member, knownServers } = this.#context
    if (member.leader.isSelf) this.forget()
    return this.#compare(knownServers.responding().map(({ info }) => info))
  }

  /** Call it when the data that the entry came from is gone. */
  forget(): void {
    this.#entry = undefined
  }

  async #compare(servers: readonly ServerInfo[]): Promise<boolean> {
    const { self, record, rpc, signal } = this.#context
    if (this.#entry === undefined) return false
    const request = { id: self.id, cluster: record.data.cluster ?? '', ...this.#entry }
    const options = { timeout: timingMs.call, signal }
    const response = await Promise.any(
      servers.map(server => methods.compareLog.call(rpc, lanAddress(server), request, options)),
    ).catch(() => undefined)
    if (response?.hasDiverged === false) this.forget()
    return response?.hasDiverged === true
  }
}

/**
 * Handles `methods.compareLog`. Only a leader that a quorum confirms has every committed entry, so any other server
 * rejects it. `hasDiverged` is true only with proof.
 */
export async function compareLog(
  { admin, member, etcdProcess }: MemberContext,
  { id, cluster, index, digest }: LogComparison,
): Promise<{ readonly hasDiverged: boolean }> {
  const notLeader = new MusterError('STORE_NO_LEADER', 'this server is not the leader of that cluster')
  if (!member.leader.isSelf) throw notLeader
  const members = await admin.members(true)
  const status = await admin.status()
  if (status.leader !== status.member || status.cluster !== cluster) throw notLeader
  // A removed server learns of that in other ways. After a recovery, its log is expected to differ.
  if (!members.some(({ name }) => name === id)) return { hasDiverged: false }
  if (index > status.raftIndex) return { hasDiverged: true }
  const entry = await etcdProcess.committedEntry(index)
  return { hasDiverged: entry !== undefined && entry.digest !== digest }
}

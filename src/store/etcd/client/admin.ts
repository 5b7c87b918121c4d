import { milliseconds, type Duration } from '../../../lib/time/duration.js'
import { revision, type Revision } from '../../store.js'
import { EtcdChannel, type EtcdCallOptions } from './channel.js'
import { toAdminError, isCompacted, isEndpointError } from './protocol/errors.js'
import { alarmAction, alarmKind, type MemberMessage } from './protocol/etcd-messages.js'
import type { EtcdConnection, EtcdMember, EtcdStatus } from './types.js'
import { methods, type EtcdMethod } from './protocol/methods.js'

/** The client's public members, so that a plain object can wrap it. */
export type EtcdAdmin = Pick<Admin, keyof Admin>

export interface EtcdAdminOptions {
  /** Timeout per call; defaults to 5 seconds. Compaction and defragmentation get ten times as long. */
  readonly timeout?: Duration
}

/** Creates an etcd administration client. It connects on the first call; `close` cancels calls in flight. */
export const openEtcdAdmin = (connection: EtcdConnection, options: EtcdAdminOptions = {}): EtcdAdmin =>
  new Admin(connection, options.timeout ?? milliseconds(5000))

/**
 * Administers an etcd cluster through one member. Rejects with STORE_NO_LEADER without a quorum, STORE_UNREACHABLE if
 * no endpoint responds, and otherwise STORE_REFUSED with etcd's reason. Every call has a timeout.
 */
class Admin {
  readonly #channel: EtcdChannel
  readonly #endpoints: readonly string[]
  readonly #timeout: number

  constructor(connection: EtcdConnection, timeout: number) {
    this.#channel = new EtcdChannel(connection)
    this.#endpoints = connection.endpoints
    this.#timeout = timeout
  }

  /** Works without a quorum. */
  async status(): Promise<EtcdStatus> {
    const { endpoint } = this.#channel
    const status = await this.#call(methods.status, {})
    // A leader ID of 0 means that this member has no leader, so the next call tries another endpoint.
    if (status.leader === '0') this.#channel.failOver(endpoint)
    return {
      member: hexadecimal(status.header.memberId),
      cluster: hexadecimal(status.header.clusterId),
      leader: status.leader === '0' ? '' : hexadecimal(status.leader),
      learner: status.isLearner,
      term: Number(status.raftTerm),
      raftIndex: Number(status.raftIndex),
      appliedIndex: Number(status.raftAppliedIndex),
      revision: revision(Number(status.header.revision)),
      version: status.version,
      size: Number(status.dbSize),
      inUse: Number(status.dbSizeInUse),
      // Parse alarms from the status, since the alarm RPC needs a quorum.
      alarms: [...new Set(status.errors.flatMap(error => /alarm:\s*([A-Z]+)/.exec(error)?.[1] ?? []))],
    }
  }

  /** If `linearizable` is false, reads this member's local state without a quorum. */
  async members(linearizable: boolean): Promise<readonly EtcdMember[]> {
    // etcd 3.4 ignores the flag. After a linearizable read, the member has applied every committed membership change.
    if (linearizable) await this.#callWithQuorum(methods.range, { key: Buffer.from([0]), countOnly: true })
    const { members } = await this.#call(
      methods.memberList,
      { linearizable },
      { timeout: this.#timeout, needsLeader: linearizable },
    )
    return members.map(readMember)
  }

  async addLearner(
    peerUrls: readonly string[],
  ): Promise<{ readonly member: EtcdMember; readonly members: readonly EtcdMember[] }> {
    const { member, members } = await this.#callWithQuorum(methods.memberAdd, {
      peerURLs: peerUrls,
      isLearner: true,
    })
    return { member: readMember(member), members: members.map(readMember) }
  }

  /** Rejects with STORE_REFUSED until the learner has caught up. */
  async promote(id: string): Promise<void> {
    await this.#callWithQuorum(methods.memberPromote, { ID: decimal(id) })
  }

  async remove(id: string): Promise<void> {
    await this.#callWithQuorum(methods.memberRemove, { ID: decimal(id) })
  }

  /** Replaces a member's peer URLs. */
  async update(id: string, peerUrls: readonly string[]): Promise<void> {
    await this.#callWithQuorum(methods.memberUpdate, { ID: decimal(id), peerURLs: peerUrls })
  }

  /** Must be sent to the Raft leader. */
  async moveLeader(to: string): Promise<void> {
    await this.#call(methods.moveLeader, { targetID: decimal(to) })
  }

  /** Clears the NOSPACE alarm on all members. */
  async clearNoSpaceAlarm(): Promise<void> {
    const { alarms } = await this.#call(methods.alarm, { action: alarmAction.get, memberID: '0', alarm: 0 })
    for (const raised of alarms)
      if (raised.alarm === alarmKind.noSpace)
        await this.#callWithQuorum(methods.alarm, { action: alarmAction.deactivate, ...raised })
  }

  /** Discards history before a revision and resolves when done. An already compacted revision is not an error. */
  async compact(at: Revision): Promise<void> {
    try {
      await this.#channel.call(
        methods.compact,
        { revision: at, physical: true },
        { timeout: 10 * this.#timeout, needsLeader: true },
      )
    } catch (error) {
      if (!isCompacted(error)) throw toAdminError(error, this.#endpoints)
    }
    // etcd reports the freed pages only after two more writes. A short lease writes at its start and at its end, and
    // creates no revision. A full etcd rejects it.
    await this.#callWithQuorum(methods.leaseGrant, { TTL: 1 }).catch(() => undefined)
  }

  /** Returns the free space in this member's database file to the file system. The member is unresponsive meanwhile. */
  async defragment(): Promise<void> {
    await this.#call(methods.defragment, {}, { timeout: 10 * this.#timeout })
  }

  close(): void {
    this.#channel.close()
  }

  /** Makes a call that needs a quorum. A member without one fails it immediately. */
  #callWithQuorum<Request, Response>(method: EtcdMethod<Request, Response>, request: Request): Promise<Response> {
    return this.#call(method, request, { timeout: this.#timeout, needsLeader: true })
  }

  async #call<Request, Response>(
    method: EtcdMethod<Request, Response>,
    request: Request,
    options: EtcdCallOptions = { timeout: this.#timeout },
  ): Promise<Response> {
    const endpoint = this.#channel.endpoint
    try {
      return await this.#channel.call(method, request, options)
    } catch (error) {
      const failure = toAdminError(error, this.#endpoints)
      if (failure.code === 'STORE_UNREACHABLE' || isEndpointError(error)) this.#channel.failOver(endpoint)
      throw failure
    }
  }
}

const readMember = ({ ID, name, peerURLs, isLearner }: MemberMessage): EtcdMember => ({
  id: hexadecimal(ID),
  name,
  peerUrls: peerURLs,
  learner: isLearner,
})

/** etcd IDs are displayed in hexadecimal; decoded messages carry them as decimal strings. */
const hexadecimal = (id: string): string => BigInt(id).toString(16)
const decimal = (id: string): string => BigInt(`0x${id}`).toString()

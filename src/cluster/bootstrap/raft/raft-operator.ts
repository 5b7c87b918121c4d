import { MusterError } from '../../../lib/errors.js'
import { pause } from '../../../lib/async/pause.js'
import type { EtcdMember } from '../../../store/index.js'
import { effectiveConfiguration, quorum, type Autopilot, type StoredConfiguration } from '../autopilot/index.js'
import { isUnreachable, type RpcMethod } from '../../rpc/index.js'
import type { AutopilotConfiguration, ClusterOperator, OperatorReadOptions, RaftConfiguration } from '../../types.js'
import { lanAddress, peerAddress } from '../../addresses.js'
import { methods, type AutopilotHealth } from '../../server-messages.js'
import { unknownPeer } from './unknown-peer.js'
import { isUnidentified } from './voter-names.js'
import type { MemberContext } from '../member-context.js'
import type { Cause } from '../../../model/changes.js'

export interface RaftOperatorOptions extends Pick<
  MemberContext,
  | 'admin'
  | 'member'
  | 'knownServers'
  | 'isDamaged'
  | 'rpc'
  | 'clock'
  | 'autopilotStore'
  | 'holdTimeout'
  | 'recordRaftChange'
> {
  /** This server's node ID. */
  readonly self: string
  readonly autopilot: Autopilot
}

/** Implements the Raft and autopilot operator API on etcd. Leader-only operations are forwarded to the leader. */
export class RaftOperator implements ClusterOperator {
  readonly #options: RaftOperatorOptions

  constructor(options: RaftOperatorOptions) {
    this.#options = options
  }

  /** Returns the Raft configuration. With `stale`, returns the cached one, even without a leader. */
  async raft({ stale = false }: OperatorReadOptions = {}): Promise<RaftConfiguration> {
    if (!stale) await this.#catchUp()
    const { member } = this.#options
    return { index: member.status?.raftIndex ?? 0, servers: member.raftServers() }
  }

  /** Like {@link remove}, but also accepts a Raft address, and rejects with CLUSTER_UNKNOWN_PEER for a non-member. */
  async removePeer(by: { readonly id: string } | { readonly address: string }, cause: Cause = {}): Promise<void> {
    await this.#catchUp()
    const { member } = this.#options
    const target = 'id' in by ? this.#memberOf(by.id) : member.memberAt(by.address)
    const description = 'id' in by ? `id "${by.id}"` : `address "${by.address}"`
    if (target === undefined) throw unknownPeer(description)
    await this.#remove(target, cause)
    await member.refresh()
  }

  /**
   * Removes a server from Raft, transferring leadership first if it is the leader. Returns false if it is not a member.
   * Rejects with CLUSTER_UNIDENTIFIED_PEER if that is not certain.
   */
  async remove(id: string, cause: Cause = {}): Promise<boolean> {
    await this.#options.member.refresh()
    const target = this.#memberOf(id)
    if (target !== undefined) await this.#remove(target, cause)
    return target !== undefined
  }

  /** @throws MusterError CLUSTER_UNIDENTIFIED_PEER if no member has this node ID, but a voter may be that server */
  #memberOf(id: string): EtcdMember | undefined {
    if (id === '') return undefined
    const { members } = this.#options.member
    const found = members.find(({ name }) => name === id)
    const unidentified = members.find(isUnidentified)
    if (found !== undefined || unidentified === undefined) return found
    const address = peerAddress(unidentified.peerUrls[0] ?? '')
    throw new MusterError(
      'CLUSTER_UNIDENTIFIED_PEER',
      `cannot tell whether server ${id} is in Raft: etcd lists the voter at ${address} without a name`,
      {
        status: 409,
        hint: `if the server at that address is gone, first run "muster operator raft remove-peer -id=${unidentified.id}"; otherwise restart its agent`,
      },
    )
  }

  async #remove(target: EtcdMember, cause: Cause): Promise<void> {
    const { member } = this.#options
    const id = target.name
    const voters = member.members.filter(({ learner }) => !learner)
    if (!target.learner && voters.length === 1) {
      throw new MusterError('CLUSTER_LAST_SERVER', 'cannot remove the only server from Raft', {
        status: 409,
        hint: 'it holds all data; add another server first',
      })
    }
    if (!target.learner)
      this.#requireMajority(voters.filter(({ id: voter }) => voter !== target.id).map(({ name }) => name))
    if (target.id === member.status?.leader) {
      await this.transferLeader(undefined)
      // Let the new leader remove it: the leaving server could stop before the others know of the removal.
      await this.#callLeader(methods.remove, { id, cause })
    } else {
      await this.#removeMember(target.id)
      this.#options.recordRaftChange('removed', id, cause)
    }
    member.expectChange()
  }

  /** Transfers leadership to the server with this node ID, or to any other voter if undefined. Works on any server. */
  async transferLeader(id: string | undefined): Promise<void> {
    await this.#catchUp()
    const { member } = this.#options
    const before = member.leaderNodeId
    const target = this.#successor(id, before)
    if (target === before) return
    if (before === this.#options.self) await this.transferLeaderFromHere(target)
    else await this.#callLeader(methods.moveLeader, { to: target })
    await this.#catchUp(() => member.leaderNodeId !== before)
  }

  /** Makes the local etcd, which must be the leader, transfer leadership to the server with this node ID. */
  async transferLeaderFromHere(to: string): Promise<void> {
    const { member, admin } = this.#options
    await member.refresh()
    const target = member.members.find(({ name }) => name === to)
    if (target === undefined) throw unknownPeer(`id "${to}"`)
    await admin.moveLeader(target.id)
    member.expectChange()
  }

  /** Returns the autopilot configuration, storing the initial one if there is none. */
  autopilot(options?: OperatorReadOptions): Promise<StoredConfiguration> {
    return effectiveConfiguration(this.#options.autopilotStore, options)
  }

  setAutopilot(configuration: AutopilotConfiguration, cas?: number): Promise<boolean> {
    return this.#options.autopilotStore.write(configuration, cas)
  }

  /** Returns the leader's health report, or this server's with `stale` or if the leader's agent is unreachable. */
  async health({ stale = false }: OperatorReadOptions = {}): Promise<AutopilotHealth> {
    if (!stale) await this.#catchUp()
    const { autopilot, member } = this.#options
    if (stale || member.leader.isSelf) return autopilot.health()
    try {
      return await this.#callLeader(methods.health, {})
    } catch (error) {
      if (!isUnreachable(error)) throw error
      // The leader's agent may be down while its etcd still leads. Operators need health most at that time, so check
      // the servers from here.
      return autopilot.health()
    }
  }

  /**
   * Returns the health that the leader serves to other servers.
   * @throws MusterError STORE_NO_LEADER if this server is not the leader
   */
  async healthAsLeader(): Promise<AutopilotHealth> {
    await this.#catchUp()
    if (!this.#options.member.leader.isSelf) throw noLeader()
    return this.#options.autopilot.health()
  }

  /**
   * Removes an etcd member. That can take seconds, so autopilot or a retried request may remove it first, which also
   * counts as success.
   */
  async #removeMember(memberId: string): Promise<void> {
    const { admin } = this.#options
    try {
      await admin.remove(memberId)
    } catch (error) {
      const members = await admin.members(true).catch(() => undefined)
      if (members === undefined || members.some(({ id }) => id === memberId)) throw error
    }
  }

  /**
   * Requires a majority of the remaining voters to be reachable. The equivalent etcd check is disabled because it would
   * delay cluster formation.
   */
  #requireMajority(remaining: readonly string[]): void {
    const { knownServers, self } = this.#options
    const reachable = remaining.filter(name => name === self || knownServers.isReachable(name))
    if (reachable.length >= quorum(remaining.length)) return
    throw new MusterError(
      'CLUSTER_UNSAFE',
      `only ${reachable.length} of the ${remaining.length} remaining servers respond: the cluster would have no leader`,
      {
        status: 409,
        hint: 'remove or restart the dead servers first',
      },
    )
  }

  /** Returns the next leader: the requested voter, or else preferably a reachable one. */
  #successor(id: string | undefined, leader: string): string {
    const { member, knownServers, isDamaged, self } = this.#options
    const voters = member.members.filter(({ learner }) => !learner)
    if (id !== undefined) {
      if (!voters.some(({ name }) => name === id)) throw unknownPeer(`id "${id}"`)
      if (!isDamaged(id)) return id
      throw new MusterError('CLUSTER_UNSAFE', `server ${id} cannot lead, because its copy of the data is damaged`, {
        status: 409,
        hint: 'follow the remedy of the problem etcd-data-differs first',
      })
    }
    const others = voters.filter(({ name }) => name !== leader && !isDamaged(name))
    const target = others.find(({ name }) => name === self || knownServers.isReachable(name)) ?? others[0]
    if (target === undefined)
      throw new MusterError('CLUSTER_LAST_SERVER', 'there is no other server to lead', {
        status: 409,
        hint: voters.some(({ name }) => isDamaged(name))
          ? 'follow the remedy of the problem etcd-data-differs first'
          : 'add another server first',
      })
    return target.name
  }

  async #callLeader<Request, Response>(method: RpcMethod<Request, Response>, request: Request): Promise<Response> {
    const { member, knownServers, rpc } = this.#options
    const leader = knownServers.get(member.leaderNodeId)
    if (leader === undefined) throw noLeader()
    return method.call(rpc, lanAddress(leader), request, { timeout: 10_000 })
  }

  /**
   * Updates the cached Raft state with every change that was committed before the call. Repeats that until there is a
   * leader and `done` returns true, and rejects with STORE_NO_LEADER after `holdTimeout`.
   */
  async #catchUp(done = (): boolean => true): Promise<void> {
    const { admin, member, clock, holdTimeout } = this.#options
    const deadline = clock.monotonic() + holdTimeout
    for (;;) {
      // Once a linearizable read succeeds, the local etcd has applied those changes.
      const isCurrent = await admin.members(true).then(
        () => true,
        () => false,
      )
      if (isCurrent) await member.refresh()
      if (isCurrent && member.leader.address !== '' && done()) return
      if (clock.monotonic() >= deadline) throw noLeader()
      await pause(clock, 50)
    }
  }
}

const noLeader = (): MusterError => new MusterError('STORE_NO_LEADER', 'No cluster leader')

// The cluster's side of a server's request to join Raft. An etcd member's `name` is its server's node ID, or '' until
// its etcd has started for the first time.

import type { EtcdMember } from '../../../store/index.js'
import { errorMessage } from '../../../lib/errors.js'
import type { ServerInfo } from '../../types.js'
import { lanAddress } from '../../addresses.js'
import { methods, type RaftJoinResponse } from '../../server-messages.js'
import type { MemberContext } from '../member-context.js'

export type AdmissionOptions = Pick<MemberContext, 'admin' | 'knownServers' | 'rpc' | 'log' | 'recordRaftChange'>

/** A server that requests to join, with its etcd peer URL. `attemptId` is random and identifies this request. */
export interface JoiningServer {
  readonly server: ServerInfo
  readonly peerUrl: string
  readonly attemptId: string
}

/**
 * Admits servers to the cluster one at a time, as etcd requires. They join as learners, which do not count toward the
 * quorum until they catch up. Requests are idempotent: a repeated one returns the existing membership.
 */
export class Admission {
  readonly #options: AdmissionOptions
  #queue: Promise<unknown> = Promise.resolve()

  constructor(options: AdmissionOptions) {
    this.#options = options
  }

  /**
   * Whether a joining server is known to this cluster. Verifies the request by calling the server back at its known
   * address, which prevents impersonation.
   */
  async isKnown(server: ServerInfo, attemptId: string): Promise<boolean> {
    const known = this.#options.knownServers.get(server.id)
    if (known === undefined || lanAddress(known) !== lanAddress(server)) return false
    try {
      return await this.#isJoining(known, attemptId)
    } catch (error) {
      this.#options.log.debug('failed to call back a joining server', {
        server: server.name,
        error: errorMessage(error),
      })
      return false
    }
  }

  /**
   * Adds a server as a learner to the cluster with this ID, one request at a time. Responds with the member list for
   * the server's etcd, or with `wait`, the reason why the server must retry.
   */
  admit(joining: JoiningServer, cluster: string): Promise<RaftJoinResponse> {
    const result = this.#queue.then(() => this.#addAsLearner(joining, cluster))
    this.#queue = result.catch(() => undefined)
    return result
  }

  async #addAsLearner(joining: JoiningServer, cluster: string): Promise<RaftJoinResponse> {
    const { admin, log } = this.#options
    const { server, peerUrl } = joining
    const members = await admin.members(true)
    const learnerEntry = members.find(
      ({ name, learner, peerUrls }) => name === '' && learner && peerUrls.includes(peerUrl),
    )
    if (learnerEntry !== undefined) return { cluster, members: initialMembers(members, learnerEntry, server.id) }
    const previous = members.find(({ name, peerUrls }) => name === server.id || peerUrls.includes(peerUrl))
    if (previous !== undefined) return { wait: await this.#removeStale(previous, joining) }
    const otherLearner = members.find(({ learner }) => learner)
    if (otherLearner !== undefined)
      return {
        wait: `server ${this.#options.knownServers.get(otherLearner.name)?.name ?? otherLearner.peerUrls.join(', ')} is entering`,
      }
    const added = await admin.addLearner([peerUrl])
    this.#options.recordRaftChange('added', server.id, { reason: 'it requested to join', address: server.address })
    log.info('a server is joining Raft', { server: server.name, id: server.id, raft: peerUrl })
    return { cluster, members: initialMembers(added.members, added.member, server.id) }
  }

  /**
   * Removes the stale member that this server, or another at its address, had before losing its data. Returns why the
   * joining server must retry.
   */
  async #removeStale(previous: EtcdMember, { server, attemptId }: JoiningServer): Promise<string> {
    const { admin, knownServers, log } = this.#options
    if (previous.name !== server.id && knownServers.isReachable(previous.name))
      return `its Raft address is still in use by server ${previous.name}`
    // The request may be outdated because the server has since joined, so check its current state.
    if (!(await this.#isJoining(server, attemptId))) return 'it is no longer trying to join'
    await admin.remove(previous.id)
    const cause = { reason: 'it has returned without its data, or another server has its address' }
    this.#options.recordRaftChange('removed', previous.name, cause)
    log.warn('a server returned without its data; removed its previous Raft membership', {
      server: server.name,
      member: previous.id,
    })
    return 'its previous Raft membership is being removed first'
  }

  /** Calls the server back to check that this join attempt is its current one. */
  async #isJoining(server: ServerInfo, attemptId: string): Promise<boolean> {
    const { rpc } = this.#options
    const response = await methods.joinStatus.call(rpc, lanAddress(server), { token: attemptId }, { timeout: 2000 })
    return response.entering
  }
}

/**
 * Returns the member list for the joining server's etcd. Its own entry has no name yet, so it gets the server's node
 * ID.
 */
const initialMembers = (
  members: readonly EtcdMember[],
  learnerEntry: EtcdMember,
  id: string,
): readonly { readonly name: string; readonly peerUrl: string }[] =>
  members.flatMap(member =>
    member.peerUrls.map(peerUrl => ({
      name: member.id === learnerEntry.id ? id : member.name === '' ? member.id : member.name,
      peerUrl,
    })),
  )

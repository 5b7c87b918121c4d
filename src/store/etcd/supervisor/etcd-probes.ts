import { errorMessage } from '../../../lib/errors.js'
import { isWildcard } from '../../../lib/net/listen.js'
import type { EtcdAdmin } from '../../index.js'
import { flagValue } from './arguments.js'
import { queryPeerPort, servesClients, type PeerResponse } from './http-probes.js'
import type { SupervisedProcess } from './state-machine/phases.js'
import { probeTimeoutMs, pollIntervalMs } from './state-machine/timing.js'
import type { FoundEtcd } from './etcd-processes.js'
import type { LockedDirectory } from './data/locked-directory.js'
import type { EtcdCompactor } from './data/compactor.js'
import type { KnownMembers } from './data/known-members.js'
import type { EtcdProcessOptions } from './options.js'
import type { PeerCredentials } from './peers/peer-credentials.js'
import type { PeerRelocation } from './peers/peer-relocation.js'

export interface EtcdProbesDeps {
  readonly options: EtcdProcessOptions
  readonly peerUrl: () => string
  readonly socket: string
  /** Calls time out after `probeTimeoutMs`. */
  readonly admin: EtcdAdmin
  readonly lockedDirectory: LockedDirectory
  readonly members: KnownMembers
  readonly relocation: PeerRelocation
  readonly credentials: PeerCredentials
  readonly compactor: EtcdCompactor
}

/** Probes the etcd process that this server runs, persists its member list and keeps its peer URL up to date. */
export class EtcdProbes {
  readonly #deps: EtcdProbesDeps

  constructor(deps: EtcdProbesDeps) {
    this.#deps = deps
  }

  /**
   * Whether etcd responds to peers or clients. A process that a previous agent started is queried on its peer port,
   * since that agent consumed the log line that shows its readiness.
   */
  async isUp({ isFromPreviousAgent }: SupervisedProcess): Promise<boolean> {
    const servesPeers = isFromPreviousAgent
      ? (await this.fetchPeerMembers()) !== undefined
      : this.#deps.lockedDirectory.logParser?.servesPeers === true
    return servesPeers || servesClients(this.#deps.socket, pollIntervalMs.starting)
  }

  servesClients(): Promise<boolean> {
    return servesClients(this.#deps.socket, probeTimeoutMs)
  }

  /**
   * Reads the members through the client API, persists them if `isCurrent` returns true (no newer probe has started),
   * and corrects this member's peer URL in the cluster. Also passes etcd's status to the compactor. Returns true if the
   * cluster has a leader and no stored address is known to be outdated. Never rejects.
   */
  async syncMembers(isCurrent: () => boolean): Promise<boolean> {
    const { admin, compactor, members, relocation, options } = this.#deps
    const peerUrl = this.#deps.peerUrl()
    try {
      const status = await admin.status()
      const { member, leader } = status
      options.onStatus?.(status)
      compactor.observe(status)
      const list = await admin.members(false)
      const self = list.find(({ id }) => id === member)
      if (isCurrent()) members.update(list)
      if (self === undefined || leader === '') return false
      if (self.peerUrls.length === 1 && self.peerUrls[0] === peerUrl) return !relocation.hasOutdatedAddress
      await admin.update(member, [peerUrl])
    } catch (error) {
      options.log.trace('etcd did not respond', { reason: errorMessage(error) })
    }
    return false
  }

  /**
   * Reads the members from the peer port, which needs no quorum, and stores them if `isCurrent` returns true. Returns
   * whether this etcd was started without the agent's proxy, which it needs to reach members whose addresses have
   * changed.
   */
  async readPeerPortMembers(isCurrent: () => boolean): Promise<boolean> {
    const { members, relocation } = this.#deps
    const response = await this.fetchPeerMembers()
    if (response === undefined || !isCurrent()) return false
    // Until etcd has replayed its log, some members are missing or have no name.
    const names = new Set(response.members.map(({ name }) => name))
    if (names.has('') || names.size === 0 || !members.list.every(({ name }) => names.has(name))) return false
    members.update(response.members)
    return relocation.needsProxy
  }

  /** Records this member's new address through the etcd that is about to be stopped, which may still have a quorum. */
  async updatePeerUrl({ args }: FoundEtcd): Promise<void> {
    const { admin, options } = this.#deps
    const peerUrl = this.#deps.peerUrl()
    if (flagValue(args, '--initial-advertise-peer-urls') === peerUrl) return
    try {
      const { member, leader } = await admin.status()
      if (leader !== '') await admin.update(member, [peerUrl])
      await this.syncMembers(() => true)
    } catch (error) {
      options.log.debug('failed to record the new peer address before starting etcd', { reason: errorMessage(error) })
    }
  }

  /** Returns the members that etcd reports to its peers; undefined if it does not respond. */
  fetchPeerMembers(): Promise<PeerResponse | undefined> {
    const { bindAddress, advertiseAddress, port } = this.#deps.options
    const { credentials } = this.#deps
    return queryPeerPort(
      { host: isWildcard(bindAddress) ? advertiseAddress : bindAddress, port },
      probeTimeoutMs,
      credentials.current.encrypted ? credentials.clientTls : undefined,
    )
  }
}

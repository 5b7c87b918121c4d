import type { Coordinate } from '../../model/catalog/coordinate.js'
import { hostPort } from '../../lib/net/host-port.js'
import { sameName } from '../../lib/text/same-name.js'
import { pinAddress } from '../rpc/index.js'
import type { MemberStatus, ServerInfo } from '../types.js'
import { maxServers } from './wan-messages.js'

/** This server's state for a WAN peer. Times are monotonic ms. */
export interface KnownServer {
  info: ServerInfo
  status: Extract<MemberStatus, 'alive' | 'failed' | 'left'>
  /** When the status last changed. */
  since: number
  /** Consecutive failed pings. */
  misses: number
  /** When the next ping is due. */
  due: number
  /** When it last responded; undefined if it never has. */
  lastContactAt: number | undefined
  coordinate: Coordinate | undefined
}

export const wanAddress = ({ wanAddress: address, ports }: ServerInfo): string => hostPort(address, ports.wan)

/** Where to send requests for a known server. They are rejected if its address has passed to another cluster. */
export const pinnedWanAddress = (info: ServerInfo): string => pinAddress(wanAddress(info), info.clusterId)

export const wanName = ({ name, datacenter }: ServerInfo): string => `${name}.${datacenter}`

export const withClusterId = (info: ServerInfo, clusterId: string | undefined): ServerInfo =>
  clusterId === undefined ? info : { ...info, clusterId }

/** The source of an update about a server: that server itself, another server, or this datacenter's stored records. */
export type WanUpdateSource = 'first-hand' | 'second-hand' | 'store'

/**
 * The effect of an update. `new`: previously unknown. `changed`: a different name or address, or alive again. `same`:
 * nothing to persist, also if the update was ignored. `rejected`: the list is full.
 */
export type UpdateResult = 'new' | 'changed' | 'same' | 'rejected'

/** This server's in-memory list of the other servers in all federated datacenters, including its own, by node ID. */
export class KnownServers {
  readonly #servers = new Map<string, KnownServer>()

  all(): readonly KnownServer[] {
    return [...this.#servers.values()]
  }
  get(id: string): KnownServer | undefined {
    return this.#servers.get(id)
  }
  forget(id: string): void {
    this.#servers.delete(id)
  }

  inDatacenter(datacenter: string): readonly KnownServer[] {
    return this.all().filter(({ info }) => sameName(info.datacenter, datacenter))
  }

  /** Whether a responding server with another ID has the given server's name, as happens after a reinstall. */
  isReplaced({ id, name, datacenter }: ServerInfo): boolean {
    return this.inDatacenter(datacenter).some(
      ({ info, status, lastContactAt }) =>
        info.id !== id && sameName(info.name, name) && status === 'alive' && lastContactAt !== undefined,
    )
  }

  /**
   * Applies an update about a server. The server's own updates always apply. Those from other servers or the store
   * apply only while it is not alive, so that stale data never moves a live server. Only the server itself can rejoin
   * after leaving.
   */
  applyUpdate(info: ServerInfo, from: WanUpdateSource, now: number): UpdateResult {
    const known = this.#servers.get(info.id)
    if (known === undefined) return from !== 'first-hand' && this.isReplaced(info) ? 'same' : this.#add(info, now)
    if (from === 'first-hand') {
      const differs = !sameServer(known.info, info)
      const isBack = known.status !== 'alive'
      known.info = info
      known.misses = 0
      if (isBack) Object.assign(known, { status: 'alive', since: now, due: now })
      return differs || isBack ? 'changed' : 'same'
    }
    // An earlier release omits the cluster ID from what it reports and stores.
    const merged = withClusterId(info, info.clusterId ?? known.info.clusterId)
    if (sameServer(known.info, merged) || known.status === 'alive') return 'same'
    known.info = merged
    known.due = now
    return known.status === 'left' ? 'same' : 'changed'
  }

  setStatus(server: KnownServer, status: KnownServer['status'], now: number): void {
    if (server.status === status) return
    server.status = status
    server.since = now
  }

  #add(info: ServerInfo, now: number): UpdateResult {
    if (this.#servers.size >= maxServers) return 'rejected'
    this.#servers.set(info.id, {
      info,
      status: 'alive',
      since: now,
      misses: 0,
      due: now,
      lastContactAt: undefined,
      coordinate: undefined,
    })
    return 'new'
  }
}

/** Compares the fields that other servers use. */
const sameServer = (a: ServerInfo, b: ServerInfo): boolean =>
  a.name === b.name
  && a.datacenter === b.datacenter
  && a.clusterId === b.clusterId
  && a.address === b.address
  && a.wanAddress === b.wanAddress
  && a.build === b.build
  && a.acls === b.acls
  && a.ports.raft === b.ports.raft
  && a.ports.lan === b.ports.lan
  && a.ports.wan === b.ports.wan

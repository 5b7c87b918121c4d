import type { Logger } from '../telemetry/index.js'
import { listenable } from './can-listen.js'
import { PeerProxy } from './peer-proxy.js'
import type { KnownPeer } from './types.js'

/** Of the own member: its name, and `host:port` where it listens and where others reach it. */
export interface OwnAddress {
  readonly name: string
  readonly listens: string
  readonly reached: string
}

/** What a start needs so that members meet whose stored addresses are former ones. */
export interface Bridge {
  readonly formerUrls: readonly string[]
  readonly proxyPort: number | undefined
}

/**
 * Helps members to a quorum that were all moved to other addresses: the stored ones are former ones, and only a quorum
 * can write the new ones. Each one listens on its former address as well, where the machine still has it, and calls its
 * peers through a proxy that knows where they are now. Two ways, as Go takes no proxy to loopback addresses, and other
 * addresses are hardly ever kept.
 */
export class Renumbering {
  readonly #own: OwnAddress
  readonly #log: Logger
  /** `host:port` as they are, by name. Whether peers are called encrypted is not a matter of addresses. */
  readonly #present = new Map<string, string>()
  #stored: readonly KnownPeer[] = []
  #proxy: PeerProxy | undefined

  constructor(own: OwnAddress, log: Logger) {
    this.#own = own
    this.#log = log
    this.#present.set(own.name, own.reached)
  }

  /** Whether some stored address is known not to be right. */
  get isNeeded(): boolean {
    return this.#stored.some(({ name, peerUrls }) => {
      const present = this.#present.get(name)
      return present !== undefined && !peerUrls.some(url => hostOf(url) === present)
    })
  }

  /** Whether help is needed that the etcd that was started last does not have. */
  get lacksBridge(): boolean {
    return this.#proxy === undefined && this.isNeeded
  }

  /** Takes over the members as the cluster has them. */
  know(members: readonly KnownPeer[]): void {
    this.#stored = members
    this.#route()
  }

  /** A member is at this address now. */
  move(name: string, address: string): void {
    this.#present.set(name, address)
    this.#route()
  }

  /** Prepares a start. */
  async prepare(): Promise<Bridge> {
    this.close()
    if (!this.isNeeded) return { formerUrls: [], proxyPort: undefined }
    const { peerUrls = [], formerUrls: earlier = [] } = this.#stored.find(({ name }) => name === this.#own.name) ?? {}
    const own = [...earlier, ...peerUrls]
    const formerUrls = await listenable(
      this.#own.listens,
      own.filter(url => hostOf(url) !== this.#own.reached && hostOf(url) !== this.#own.listens).reverse(),
    )
    this.#proxy = await PeerProxy.open(0)
    this.#route()
    this.#log.info(
      'addresses of servers have changed; using the previous ones until the cluster has stored the new ones',
      { former: own.join(','), listening: formerUrls.join(',') },
    )
    return { formerUrls, proxyPort: this.#proxy.port }
  }

  /** Goes on for an etcd that an agent before started. False when its proxy's port is taken. */
  async adopt(proxyPort: number | undefined): Promise<boolean> {
    if (proxyPort === undefined) return true
    try {
      this.#proxy = await PeerProxy.open(proxyPort)
      this.#route()
      return true
    } catch {
      return false
    }
  }

  close(): void {
    this.#proxy?.close()
    this.#proxy = undefined
  }

  #route(): void {
    const routes = new Map<string, string>()
    // Former addresses first, so that present ones overwrite them in the map.
    for (const { name, formerUrls = [] } of this.#stored)
      for (const url of formerUrls) routes.set(hostOf(url), this.#present.get(name) ?? hostOf(url))
    for (const { name, peerUrls } of this.#stored) {
      for (const url of peerUrls) routes.set(hostOf(url), this.#present.get(name) ?? hostOf(url))
    }
    // A present address routes to itself, unless it is the stored address of another member.
    for (const address of this.#present.values()) if (!routes.has(address)) routes.set(address, address)
    this.#proxy?.route(routes)
  }
}

/** `host:port` of a peer URL, as it is written there. */
const hostOf = (url: string): string => url.replace(/^https?:\/\//, '')

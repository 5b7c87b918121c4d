import type { Logger } from '../../../../lib/telemetry/index.js'
import { listenableUrls } from './can-listen.js'
import { PeerProxy } from './peer-proxy.js'
import type { KnownPeer } from '../types.js'

/** This member's name, and its addresses as `host:port`. */
export interface LocalAddresses {
  readonly name: string
  readonly listenAddress: string
  readonly advertiseAddress: string
}

/** What etcd must start with so that members with outdated stored addresses can connect. */
export interface RelocationSettings {
  readonly previousUrls: readonly string[]
  readonly proxyPort: number | undefined
}

/**
 * Restores a quorum after all etcd members moved to new addresses. The stored addresses are outdated, and only a quorum
 * can update them. So etcd reaches its peers through a proxy in the agent, which maps stored addresses to current ones.
 * Go bypasses proxies for loopback addresses, so each member also listens on its previous addresses, if the machine
 * still has them.
 */
export class PeerRelocation {
  readonly #self: LocalAddresses
  readonly #log: Logger
  /** Current `host:port` by member name, without a scheme since encryption is handled separately. */
  readonly #current = new Map<string, string>()
  #stored: readonly KnownPeer[] = []
  #proxy: PeerProxy | undefined

  constructor(own: LocalAddresses, log: Logger) {
    this.#self = own
    this.#log = log
    this.#current.set(own.name, own.advertiseAddress)
  }

  /** Whether the cluster stores an address for any member that differs from that member's current one. */
  get hasOutdatedAddress(): boolean {
    return this.#stored.some(({ name, peerUrls }) => {
      const address = this.#current.get(name)
      return address !== undefined && !peerUrls.some(url => hostOf(url) === address)
    })
  }

  /** Whether the proxy is needed but etcd was started without it. */
  get needsProxy(): boolean {
    return this.#proxy === undefined && this.hasOutdatedAddress
  }

  /** Sets the members with the addresses that the cluster has stored. */
  setMembers(members: readonly KnownPeer[]): void {
    this.#stored = members
    this.#updateRoutes()
  }

  /** Records a member's current address. */
  setAddress(name: string, address: string): void {
    this.#current.set(name, address)
    this.#updateRoutes()
  }

  /** Opens the proxy and picks the previous URLs to listen on, if the next start needs them. */
  async prepare(): Promise<RelocationSettings> {
    this.close()
    if (!this.hasOutdatedAddress) return { previousUrls: [], proxyPort: undefined }
    const { peerUrls = [], previousUrls: earlier = [] } =
      this.#stored.find(({ name }) => name === this.#self.name) ?? {}
    const localUrls = [...earlier, ...peerUrls]
    const previousUrls = await listenableUrls(
      this.#self.listenAddress,
      localUrls
        .filter(url => hostOf(url) !== this.#self.advertiseAddress && hostOf(url) !== this.#self.listenAddress)
        .reverse(),
    )
    this.#proxy = await PeerProxy.open(0, this.#log)
    this.#updateRoutes()
    this.#log.info(
      'addresses of servers have changed; using the previous ones until the cluster has stored the new ones',
      { former: localUrls.join(','), listening: previousUrls.join(',') },
    )
    return { previousUrls, proxyPort: this.#proxy.port }
  }

  /** Reopens the proxy of an etcd that a previous agent started, if it had one. Returns false only if that fails. */
  async adopt(proxyPort: number | undefined): Promise<boolean> {
    if (proxyPort === undefined) return true
    try {
      this.#proxy = await PeerProxy.open(proxyPort, this.#log)
      this.#updateRoutes()
      return true
    } catch {
      return false
    }
  }

  close(): void {
    this.#proxy?.close()
    this.#proxy = undefined
  }

  #updateRoutes(): void {
    const routes = new Map<string, string>()
    // Add previous addresses first, so that current ones overwrite them.
    for (const { name, previousUrls = [] } of this.#stored)
      for (const url of previousUrls) routes.set(hostOf(url), this.#current.get(name) ?? hostOf(url))
    for (const { name, peerUrls } of this.#stored) {
      for (const url of peerUrls) routes.set(hostOf(url), this.#current.get(name) ?? hostOf(url))
    }
    // A current address routes to itself, unless it is another member's stored address.
    for (const address of this.#current.values()) if (!routes.has(address)) routes.set(address, address)
    this.#proxy?.setRoutes(routes)
  }
}

/** Returns the `host:port` of a peer URL, as written. */
const hostOf = (url: string): string => url.replace(/^https?:\/\//, '')

import PQueue from 'p-queue'
import type { Clock } from '../../lib/async/clock.js'
import { hostPort } from '../../lib/net/host-port.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { isUnreachable, type RpcClient, type RpcServer } from '../rpc/index.js'
import { readEncryptionKey, type Keyring } from '../../lib/tls/index.js'
import type { Member, ServerInfo } from '../types.js'
import { pinnedWanAddress } from '../wan/known-servers.js'
import type { Wan } from '../wan/wan.js'
import { changeKeyring, listKeys } from './keyring-handlers.js'
import {
  keyringMethods,
  keyringRequirements,
  type AgentKeyringResponse,
  type DatacenterKeyringResponse,
  type KeyChange,
} from './keyring-messages.js'
import {
  assertNoFailures,
  assertChangeAllowed,
  keyringFailed,
  poolsOf,
  summarizePools,
  type KeyringPool,
} from './keyring-pools.js'
import { waitUntilRaftDropsKey } from './raft-keys.js'

export interface KeyringsDeps {
  readonly keyring: Keyring
  /** Whether outgoing RPCs are encrypted. */
  readonly verifyOutgoing: boolean
  /** Whether the servers run their own etcd, whose certificates are derived from the keys. */
  readonly hasRaft: boolean
  readonly self: () => ServerInfo
  /** The agents in the datacenter, including this server. */
  readonly members: () => readonly Member[]
  /** The servers in the datacenter, as they registered themselves. */
  readonly servers: () => readonly ServerInfo[]
  readonly wan: Pick<Wan, 'datacenters' | 'servers'>
  readonly server: Pick<RpcServer, 'handle'>
  /** Reaches only servers in this datacenter. */
  readonly client: Pick<RpcClient, 'call'>
  /** Reaches only servers in other datacenters. */
  readonly remote: Pick<RpcClient, 'call'>
  readonly agentRpc: Pick<RpcClient, 'call'>
  readonly clock: Clock
}

/**
 * The number of agents queried concurrently, and the timeouts in milliseconds for an agent and for a datacenter, whose
 * servers may first have to restart etcd.
 */
const limits = { concurrency: 64, agent: 5000, datacenter: 240_000 }

export type KeyringOperator = Pick<Keyrings, 'list' | 'change'>

/**
 * Implements `muster keyring` on any server: lists and changes the `encrypt` keys of all agents. Servers hold the full
 * keys. Client agents get a "join key" derived from each, which cannot authenticate a server. In the private methods,
 * an undefined `change` only lists the keys.
 */
export class Keyrings {
  readonly #deps: KeyringsDeps

  /** Registers the RPC handler for servers in other datacenters. */
  constructor(deps: KeyringsDeps) {
    this.#deps = deps
    keyringMethods.datacenter.handle(deps.server, { ...keyringRequirements, wan: true }, change =>
      this.#applyLocally(change ?? undefined),
    )
  }

  /**
   * Lists the keys by pool (Consul's WAN and LAN pools). `localOnly` limits it to this datacenter.
   * @throws MusterError KEYRING_CLEAR if RPCs are not encrypted
   */
  async list(localOnly: boolean): Promise<readonly KeyringPool[]> {
    this.#assertEncrypted()
    return summarizePools(poolsOf(await this.#broadcast(undefined, localOnly), localOnly))
  }

  /**
   * Changes the keys of all agents in all datacenters. Changes nothing if a preliminary check shows that an agent would
   * reject it, since that agent would be cut off. Resolves to the names of the agents that were offline.
   * @param text the key in the format of `encrypt`
   * @throws MusterError KEYRING_CLEAR if RPCs are not encrypted; KEYRING_FAILED naming the agents that failed
   */
  async change(kind: KeyChange['change'], text: string): Promise<readonly string[]> {
    this.#assertEncrypted()
    const change = this.#changeOf(kind, text)
    if (change.change !== 'install') assertChangeAllowed(await this.#broadcast(undefined, false), change)
    const responses = await this.#broadcast(change, false)
    assertNoFailures(responses)
    const own = this.#deps.self().datacenter
    return responses.flatMap(({ datacenter, offline = [] }) =>
      offline.map(name => (datacenter === own ? name : `${name}.${datacenter}`)),
    )
  }

  #changeOf(change: KeyChange['change'], text: string): KeyChange {
    try {
      const key = readEncryptionKey(text)
      if (change !== 'install') return { change, id: key.id }
      // Only a full key can sign server certificates.
      if (key.servers.issuer !== undefined) return { change, key: text }
      throw new MusterError(
        'ENCRYPT_KEY',
        'a join key cannot authenticate servers: install the key that it was derived from',
      )
    } catch (error) {
      const { datacenter } = this.#deps.self()
      throw keyringFailed([`WAN error: ${errorMessage(error)}`, `${datacenter} (LAN) error: ${errorMessage(error)}`])
    }
  }

  /** Keys are secrets and must not be sent in plaintext. */
  #assertEncrypted(): void {
    if (this.#deps.verifyOutgoing) return
    throw new MusterError('KEYRING_CLEAR', 'keys would be sent in plaintext: encrypt_verify_outgoing is false', {
      hint: 'set it to true on all agents first',
    })
  }

  #broadcast(change: KeyChange | undefined, localOnly: boolean): Promise<readonly DatacenterKeyringResponse[]> {
    const [, ...others] = localOnly ? [] : this.#deps.wan.datacenters()
    return Promise.all([this.#applyLocally(change), ...others.map(name => this.#applyInDatacenter(name, change))])
  }

  async #applyInDatacenter(datacenter: string, change: KeyChange | undefined): Promise<DatacenterKeyringResponse> {
    const { remote, wan } = this.#deps
    let lastError: unknown = new MusterError('CLUSTER_NO_SERVERS', 'no known servers in this datacenter')
    for (const server of wan.servers(datacenter)) {
      try {
        const options = { timeout: limits.datacenter }
        return await keyringMethods.datacenter.call(remote, pinnedWanAddress(server), change ?? null, options)
      } catch (error) {
        lastError = error
        if (!isUnreachable(error)) break
      }
    }
    return { datacenter, agents: [{ name: datacenter, server: true, error: errorMessage(lastError) }] }
  }

  async #applyLocally(change: KeyChange | undefined): Promise<DatacenterKeyringResponse> {
    const { self, servers, members } = this.#deps
    const { datacenter } = self()
    try {
      if (change?.change === 'remove' && this.#deps.hasRaft)
        await waitUntilRaftDropsKey(change.id, { ...this.#deps, servers: () => this.#liveServers() })
    } catch (error) {
      return { datacenter, agents: [{ name: datacenter, server: true, error: errorMessage(error) }] }
    }
    const ids = new Set(servers().map(({ id }) => id))
    const queue = new PQueue({ concurrency: limits.concurrency })
    const agents = await queue.addAll(
      this.#liveMembers().map(member => () => this.#applyToAgent(member, ids.has(member.id), change)),
    )
    const offline = members().flatMap(member => (isLive(member) ? [] : member.name))
    // Omit agents that get their certificates from servers, since they have no keys.
    return { datacenter, agents: agents.filter(one => 'error' in one || one.keys.length > 0), offline }
  }

  #liveMembers(): readonly Member[] {
    return this.#deps.members().filter(isLive)
  }

  #liveServers(): readonly ServerInfo[] {
    const liveIds = new Set(this.#liveMembers().map(({ id }) => id))
    return this.#deps.servers().filter(({ id }) => liveIds.has(id))
  }

  async #applyToAgent(
    { id, name, address, port }: Member,
    server: boolean,
    change: KeyChange | undefined,
  ): Promise<AgentKeyringResponse> {
    const { keyring, self, client, agentRpc } = this.#deps
    try {
      if (id === self().id) {
        if (change !== undefined) changeKeyring(keyring, change)
        return { name, server, keys: listKeys(keyring) }
      }
      const rpc = server ? client : agentRpc
      const options = { timeout: limits.agent }
      // Only authenticated servers receive the full key. Client agents get the join key.
      const { keys } = await (change === undefined
        ? keyringMethods.list.call(rpc, hostPort(address, port), undefined, options)
        : keyringMethods.change.call(rpc, hostPort(address, port), server ? change : forClients(change), options))
      return { name, server, keys }
    } catch (error) {
      return { name, server, error: errorMessage(error) }
    }
  }
}

const isLive = ({ status }: Member): boolean => status === 'alive' || status === 'leaving'

const forClients = (change: KeyChange): KeyChange =>
  change.change === 'install' ? { ...change, key: readEncryptionKey(change.key).joinKey } : change

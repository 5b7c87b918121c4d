import PQueue from 'p-queue'
import type { Clock } from '../../common/clock.js'
import { hostPort } from '../../common/host-port.js'
import { MusterError, errorMessage } from '../../common/errors.js'
import { isUnreachable, type RpcClient, type RpcServer } from '../../rpc/index.js'
import { readEncryptionKey, type Keyring } from '../../tls/index.js'
import type { Member, ServerInfo } from '../types.js'
import { wanAddress } from '../wan/known-servers.js'
import type { Wan } from '../wan/types.js'
import { changeKeyring, heldKeys } from './answer-keyring.js'
import {
  keyringMethods,
  keyringTerms,
  readChange,
  readDatacenterAnswer,
  readHeldKeys,
  type AgentAnswer,
  type DatacenterAnswer,
  type KeyChange,
} from './keyring-messages.js'
import { assertDone, assertPossible, keyringFailed, poolsOf, shownPools, type KeyringPool } from './keyring-pools.js'
import { raftIsWithout } from './raft-keys.js'

/** What {@link Keyrings} works with. */
export interface KeyringsParts {
  /** Of this server. */
  readonly keyring: Keyring
  /** Whether calls are encrypted. */
  readonly verifyOutgoing: boolean
  readonly self: () => ServerInfo
  /** The agents of the datacenter, this server among them. */
  readonly members: () => readonly Member[]
  /** The servers of the datacenter, as they wrote themselves down. */
  readonly servers: () => readonly ServerInfo[]
  readonly wan: Pick<Wan, 'datacenters' | 'servers'>
  readonly server: Pick<RpcServer, 'handle'>
  /** Reaches servers of this datacenter alone. */
  readonly client: Pick<RpcClient, 'call'>
  /** Reaches servers of the others alone. */
  readonly remote: Pick<RpcClient, 'call'>
  readonly anyone: Pick<RpcClient, 'call'>
  readonly clock: Clock
}

/**
 * Agents that are asked at once; ms that one has to answer, and that a datacenter has, whose servers may have to start
 * their etcds again first.
 */
const max = { atOnce: 64, agent: 5000, datacenter: 240_000 }

/** How an operator sees and changes the keys of all agents. */
export type KeyringOperator = Pick<Keyrings, 'list' | 'change'>

/** The keys of all agents, which any server can tell and change. */
export class Keyrings {
  readonly #parts: KeyringsParts

  /** Answers servers of other datacenters from now on. */
  constructor(parts: KeyringsParts) {
    this.#parts = parts
    parts.server.handle(keyringMethods.datacenter, { ...keyringTerms, wan: true }, body =>
      this.#ownDatacenter(body === null ? undefined : readChange(body)),
    )
  }

  /** Who has which key. `localOnly`: in this datacenter alone. @throws MusterError KEYRING_CLEAR */
  async list(localOnly: boolean): Promise<readonly KeyringPool[]> {
    this.#assertEncrypted()
    return shownPools(poolsOf(await this.#ask(undefined, localOnly), localOnly))
  }

  /**
   * Has all agents of all datacenters change their keys. Nothing is changed where an agent says beforehand that it
   * could not: when the others went on without it, it would be cut off.
   * @param text the key as `encrypt` has it
   * @throws MusterError KEYRING_CLEAR, and KEYRING_FAILED naming the agents that did not
   */
  async change(kind: KeyChange['change'], text: string): Promise<void> {
    this.#assertEncrypted()
    const change = this.#changeOf(kind, text)
    if (change.change !== 'install') assertPossible(await this.#ask(undefined, false), change)
    assertDone(await this.#ask(change, false))
  }

  #changeOf(change: KeyChange['change'], text: string): KeyChange {
    try {
      const key = readEncryptionKey(text)
      if (change !== 'install') return { change, id: key.id }
      if (key.servers.issuer !== undefined) return { change, key: text }
      throw new MusterError('ENCRYPT_KEY', 'a join key cannot authenticate servers: install the key that it was derived from')
    } catch (error) {
      const { datacenter } = this.#parts.self()
      throw keyringFailed([`WAN error: ${errorMessage(error)}`, `${datacenter} (LAN) error: ${errorMessage(error)}`])
    }
  }

  /** Keys are secrets. */
  #assertEncrypted(): void {
    if (this.#parts.verifyOutgoing) return
    throw new MusterError('KEYRING_CLEAR', 'keys would be sent in plaintext: encrypt_verify_outgoing is false', {
      hint: 'set it to true on all agents first',
    })
  }

  #ask(change: KeyChange | undefined, localOnly: boolean): Promise<readonly DatacenterAnswer[]> {
    const [, ...others] = localOnly ? [] : this.#parts.wan.datacenters()
    return Promise.all([this.#ownDatacenter(change), ...others.map(name => this.#otherDatacenter(name, change))])
  }

  async #otherDatacenter(datacenter: string, change: KeyChange | undefined): Promise<DatacenterAnswer> {
    const { remote, wan } = this.#parts
    let last: unknown = new MusterError('CLUSTER_NO_SERVERS', 'no known servers in this datacenter')
    for (const server of wan.servers(datacenter)) {
      try {
        const options = { timeout: max.datacenter }
        return readDatacenterAnswer(
          await remote.call(wanAddress(server), keyringMethods.datacenter, change ?? null, options),
        )
      } catch (error) {
        last = error
        if (!isUnreachable(error)) break
      }
    }
    return { datacenter, agents: [{ name: datacenter, server: true, error: errorMessage(last) }] }
  }

  async #ownDatacenter(change: KeyChange | undefined): Promise<DatacenterAnswer> {
    const { self, servers } = this.#parts
    const { datacenter } = self()
    try {
      if (change?.change === 'remove')
        await raftIsWithout(change.id, { ...this.#parts, servers: () => this.#livingServers() })
    } catch (error) {
      return { datacenter, agents: [{ name: datacenter, server: true, error: errorMessage(error) }] }
    }
    const ids = new Set(servers().map(({ id }) => id))
    const queue = new PQueue({ concurrency: max.atOnce })
    const agents = await queue.addAll(
      this.#living().map(member => () => this.#agent(member, ids.has(member.id), change)),
    )
    // Who gets certificates from servers has no keys, and none to change.
    return { datacenter, agents: agents.filter(one => 'error' in one || one.keys.length > 0) }
  }

  #living(): readonly Member[] {
    return this.#parts.members().filter(({ status }) => status === 'alive' || status === 'leaving')
  }

  #livingServers(): readonly ServerInfo[] {
    const living = new Set(this.#living().map(({ id }) => id))
    return this.#parts.servers().filter(({ id }) => living.has(id))
  }

  async #agent(
    { id, name, address, port }: Member,
    server: boolean,
    change: KeyChange | undefined,
  ): Promise<AgentAnswer> {
    const { keyring, self, client, anyone } = this.#parts
    try {
      if (id === self().id) {
        if (change !== undefined) changeKeyring(keyring, change)
        return { name, server, keys: heldKeys(keyring) }
      }
      const method = change === undefined ? keyringMethods.list : keyringMethods.change
      // Only who has proved to be a server is given what makes servers.
      const answer = await (server ? client : anyone).call(
        hostPort(address, port),
        method,
        server ? change : forClients(change),
        { timeout: max.agent },
      )
      return { name, server, keys: readHeldKeys(answer) }
    } catch (error) {
      return { name, server, error: errorMessage(error) }
    }
  }
}

const forClients = (change: KeyChange | undefined): KeyChange | undefined =>
  change?.change === 'install' ? { ...change, key: readEncryptionKey(change.key).joinKey } : change

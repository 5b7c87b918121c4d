import type { MusterError } from '../../lib/errors.js'
import { lanAddress } from '../addresses.js'
import { joinAddresses } from '../join.js'
import { asServer } from '../member-entries.js'
import type { ClusterGuard, RpcClient } from '../rpc/index.js'
import { methods } from '../server-messages.js'
import type { AgentInfo, ServerInfo } from '../types.js'
import type { KnownAddresses } from './known-addresses.js'
import type { ServerPool } from './server-pool.js'
import { wrongDatacenter } from '../agent-info.js'

export interface ClientJoinerDeps {
  /** This agent's advertised identity. A function because ports are known only after binding. */
  readonly self: () => AgentInfo
  readonly pool: ServerPool
  /** RPC client for any agent, server or client. */
  readonly agentRpc: Pick<RpcClient, 'call'>
  readonly guard?: Pick<ClusterGuard, 'recordSkipped'>
  readonly knownAddresses?: Pick<KnownAddresses, 'members' | 'joined' | 'setMembers' | 'setJoined'>
  /** Default cluster port for addresses without one. */
  readonly port: number
}

/**
 * Why an agent contacts addresses. The reason decides whether the agent may move to another cluster that it finds
 * there.
 *
 * - `request`: the operator has just given the addresses, with `muster join` or in the settings of this start. The
 *   agent may move.
 * - `retry`: the operator gave them earlier. The agent may move only while none of its own servers responds.
 * - `search`: like `retry`, but the agent opens no additional connection to a server that is slow or unreachable.
 */
export type JoinReason = 'request' | 'retry' | 'search'

interface Handshake {
  readonly address: string
  /** The cluster ID of the agent there. */
  readonly id: string | undefined
  readonly isServer: boolean
  readonly servers: readonly ServerInfo[]
}

/** Learns of servers through handshakes. Its methods resolve and reject like {@link joinAddresses}. */
export class ClientJoiner {
  readonly #deps: ClientJoinerDeps

  constructor(deps: ClientJoinerDeps) {
    this.#deps = deps
  }

  /** Contacts addresses that this agent only remembers. An agent of another cluster rejects the handshake. */
  queryRemembered(addresses: readonly string[]): Promise<number> {
    const { pool, agentRpc, port } = this.#deps
    const handshake = async (address: string): Promise<void> => {
      this.#add(await this.#handshake(address, pool.sparing(agentRpc), false))
    }
    return joinAddresses(addresses, { port, handshake })
  }

  /** Contacts addresses that the operator gave. If they lead to several clusters, the agent's own takes precedence. */
  async join(addresses: readonly string[], reason: JoinReason): Promise<number> {
    const { pool, agentRpc, guard, knownAddresses, port } = this.#deps
    const rpc = reason === 'search' ? pool.sparing(agentRpc) : agentRpc
    const found: (Handshake & { readonly id: string })[] = []
    const contact = async (address: string, followsClient: boolean): Promise<void> => {
      const handshake = await this.#handshake(address, rpc, true)
      const { id } = handshake
      if (id !== undefined && handshake.isServer) found.push({ ...handshake, id })
      if (id === undefined || id === (pool.clusterId ?? id)) this.#add(handshake)
      // A client agent may itself be left over from a cluster that no longer exists.
      else if (!handshake.isServer && followsClient)
        await Promise.allSettled(handshake.servers.map(server => contact(lanAddress(server), false)))
    }
    const joined = await joinAddresses(addresses, { port, handshake: address => contact(address, true) })
    const others = () => found.filter(({ id }) => id !== (pool.clusterId ?? id))
    const [other] = others()
    if (other !== undefined && others().length === found.length && (reason === 'request' || pool.isDown)) {
      // Forget the addresses of an earlier join. In the next outage, they would lead back to the previous cluster.
      if (reason === 'request') knownAddresses?.setJoined([])
      pool.moveTo(other.id, other.servers)
    }
    for (const { address, id } of others()) guard?.recordSkipped(address, id)
    return joined
  }

  async #handshake(address: string, rpc: Pick<RpcClient, 'call'>, anyCluster: boolean): Promise<Handshake> {
    const { pool, self } = this.#deps
    const local = self()
    const hello = { from: local, known: pool.servers() }
    let id: string | undefined
    const onClusterId = (received: string | undefined): void => {
      id = received
    }
    const response = await methods.hello.call(rpc, address, hello, { anyCluster, onClusterId })
    if (response.datacenter !== local.datacenter) throw otherDatacenter(response.self)
    const servers = [...response.servers, ...asServer(response.self)]
    return {
      address,
      id,
      isServer: response.self.server,
      servers: servers.filter(({ datacenter }) => datacenter === local.datacenter),
    }
  }

  #add({ servers, isServer }: Handshake): void {
    this.#deps.pool.add(servers)
    if (isServer) this.#deps.pool.selector.checkNow()
  }
}

export const otherDatacenter = (other: AgentInfo): MusterError =>
  wrongDatacenter(other, {
    hint: 'a client agent belongs to the datacenter of its servers: set datacenter (-datacenter)',
  })

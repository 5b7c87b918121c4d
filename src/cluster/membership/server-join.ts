import { MusterError } from '../../lib/errors.js'
import type { RpcClient } from '../rpc/index.js'
import { hostPort } from '../../lib/net/host-port.js'
import { joinAddresses } from '../join.js'
import { methods, type Hello } from '../server-messages.js'
import type { AgentInfo } from '../types.js'
import type { MembershipOptions } from './types.js'

/** Dependencies for joining when the servers do not form their own Raft cluster. */
interface LanJoinDeps {
  readonly self: AgentInfo
  readonly isMember: (id: string) => boolean
  /** If undefined, every address but this server's own is rejected. */
  readonly client: RpcClient | undefined
  /** Whether the address may be that of a server that has no cluster yet. */
  readonly acceptsServers?: boolean
  /** The error for an address that may not be joined. */
  readonly rejection: MusterError
}

/**
 * Handles `muster join` on a single server or one with an external etcd. Its store defines its cluster, so it cannot
 * join another. It may contact only itself, other members and agents without a cluster, which learn of this server that
 * way. Rejects with CLUSTER_JOIN_FAILED.
 */
function joinMembers(
  addresses: readonly string[],
  { self, isMember, client, rejection, acceptsServers = false }: LanJoinDeps,
): Promise<number> {
  const localAddress = hostPort(self.address, self.ports.lan)
  return joinAddresses(addresses, {
    port: self.ports.lan,
    handshake: async address => {
      if (address === localAddress) return
      if (client === undefined) throw rejection
      const hello: Hello = { from: self, known: [], isRequested: true }
      const response = await methods.hello.call(client, address, hello, { anyCluster: true })
      if (response.datacenter !== self.datacenter) {
        throw new MusterError(
          'CLUSTER_DATACENTER',
          `Member '${response.self.name}' part of wrong datacenter '${response.datacenter}'`,
          { hint: 'join other datacenters with -wan' },
        )
      }
      // A server that has no cluster yet will request to join this one after the handshake. A client agent has no
      // cluster if it knows no server other than this one.
      const hasNoCluster = response.self.server
        ? acceptsServers && response.cluster === undefined
        : response.servers.every(({ id }) => id === self.id)
      if (response.self.id !== self.id && !hasNoCluster && !isMember(response.self.id)) throw rejection
    },
  })
}

/** The join error of a single server, whose catalog cannot be merged with another. */
const singleServerJoinError = (): MusterError =>
  new MusterError('CLUSTER_JOIN_FAILED', 'it has its own catalog or belongs to another cluster', {
    hint: 'only one server may be started with -bootstrap; start the others with -server -retry-join on an empty data directory. To add an unconfigured agent, run `muster join` on that agent',
  })

/** The join error of servers on an external etcd, where sharing that etcd defines the cluster. */
const externalEtcdJoinError = (): MusterError =>
  new MusterError('CLUSTER_JOIN_FAILED', 'it is not a member of this cluster', {
    hint: 'servers in a cluster must use the same etcd and prefix (store.etcd); client agents join a server, not the reverse',
  })

/** Runs `muster join` on a server, and resolves to the number of agents that it joined. */
export async function joinLan(options: MembershipOptions, addresses: readonly string[]): Promise<number> {
  const { formation, self, calls, store } = options
  if (formation !== undefined) return formation.join(addresses)
  return joinMembers(addresses, {
    self: self(),
    client: calls?.agentRpc ?? calls?.client,
    isMember: id => options.catalog.members.get(id) !== undefined,
    acceptsServers: store === 'single-server',
    rejection: store === 'single-server' ? singleServerJoinError() : externalEtcdJoinError(),
  })
}

/** Like {@link joinLan}, for `muster join -wan`. */
export async function joinWan(options: MembershipOptions, addresses: readonly string[]): Promise<number> {
  const { wan, self } = options
  if (wan !== undefined) return wan.join(addresses)
  const { wanAddress, ports } = self()
  return joinMembers(addresses, {
    self: { ...self(), address: wanAddress, ports: { ...ports, lan: ports.wan } },
    client: undefined,
    isMember: () => false,
    rejection: new MusterError('CLUSTER_JOIN_FAILED', 'this agent is not part of a WAN pool', {
      hint: 'the WAN port (ports.serf_wan) is disabled',
    }),
  })
}

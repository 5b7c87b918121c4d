import { MusterError } from '../../common/errors.js'
import type { RpcClient } from '../../rpc/index.js'
import { hostPort } from '../../common/host-port.js'
import { joinAddresses } from '../join.js'
import { methods, readHelloAnswer } from '../server-messages.js'
import type { AgentInfo } from '../types.js'

/** What joining takes where servers do not form a cluster among themselves. */
export interface LanJoinParts {
  readonly self: AgentInfo
  readonly isMember: (id: string) => boolean
  readonly client: RpcClient | undefined
  /** Whether a server that has no cluster yet can join. */
  readonly acceptsServers?: boolean
  /** Why an agent that is not a member cannot be joined. */
  readonly refusal: MusterError
}

/**
 * Joins from a server that is a member by its store already: it contacts itself and other members alone. A client agent
 * without servers learns of this server by that; other agents cannot become members this way. Rejects
 * CLUSTER_JOIN_FAILED.
 */
export function joinMembers(
  addresses: readonly string[],
  { self, isMember, client, refusal, acceptsServers = false }: LanJoinParts,
): Promise<number> {
  const own = hostPort(self.address, self.ports.lan)
  return joinAddresses(addresses, {
    port: self.ports.lan,
    greet: async address => {
      if (address === own) return
      if (client === undefined) throw refusal
      const answer = readHelloAnswer(await client.call(address, methods.hello, { from: self, known: [] }))
      if (answer.datacenter !== self.datacenter) {
        throw new MusterError(
          'CLUSTER_DATACENTER',
          `Member '${answer.self.name}' part of wrong datacenter '${answer.datacenter}'`,
          { hint: 'join other datacenters with -wan' },
        )
      }
      // A server without a cluster asks to enter once it has been greeted.
      const isFree = answer.self.server
        ? acceptsServers && answer.cluster === undefined
        : answer.servers.every(({ id }) => id === self.id)
      if (answer.self.id !== self.id && !isFree && !isMember(answer.self.id)) throw refusal
    },
  })
}

/** A server on a store of its own has the only catalog there is. */
export const storeIsOwn = (): MusterError =>
  new MusterError('CLUSTER_JOIN_FAILED', 'it has its own catalog or belongs to another cluster', {
    hint: 'only one server may be started with -bootstrap; start the others with -server -retry-join on an empty data directory, and run `muster join` on an unconfigured agent itself',
  })

/** Servers on one etcd are members of one cluster by that alone. */
export const storeIsShared = (): MusterError =>
  new MusterError('CLUSTER_JOIN_FAILED', 'it is not a member of this cluster', {
    hint: 'servers in a cluster must use the same etcd and prefix (store.etcd); client agents join a server, not the reverse',
  })

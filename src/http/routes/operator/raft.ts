import type { ClusterOperator, Membership } from '../../../cluster/index.js'
import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import { MusterError } from '../../../lib/errors.js'
import type { RaftConfigurationJson } from '../../../model/api/operator.js'
import { empty, json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { freshness } from '../../parameters.js'
import { applyConsistency } from '../../reads/consistency.js'
import type { ApiRequest, Operation, Route } from '../../route.js'
import { badParameter } from '../../request/bad-parameter.js'

/** `/v1/operator/raft/*`: reads and changes the Raft configuration. */
export const operatorRaftRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/operator/raft/configuration',
    accepts: 'forwarded',
    GET: {
      summary: 'Show the Raft configuration',
      details: 'Reflects every completed change, on any server. With `stale`, it also works without a leader.',
      parameters: freshness,
      requires: { resource: 'operator', access: 'read' },
      filtersBy: 'nothing',
      handler: request => configuration(deps, request),
    },
  },
  {
    path: '/v1/operator/raft/peer',
    accepts: 'forwarded',
    DELETE: {
      summary: 'Remove a Raft peer',
      parameters: { id: 'The ID of the server.', address: 'The address of the server, instead of its ID.' },
      requires: { resource: 'operator', access: 'write' },
      filtersBy: 'nothing',
      handler: request => removePeer(deps, request),
    },
  },
  {
    path: '/v1/operator/raft/transfer-leader',
    accepts: 'forwarded',
    POST: transferOperation(deps),
    PUT: transferOperation(deps),
  },
]

const transferOperation = (deps: RouteDeps): Operation => ({
  summary: 'Transfer Raft leadership',
  parameters: { id: 'The ID of the new leader; any server if omitted.' },
  requires: { resource: 'operator', access: 'write' },
  filtersBy: 'nothing',
  handler: request => transferLeader(deps, request),
})

/** @throws MusterError 500 on a client agent, if the request was not forwarded to a server */
export function operatorOf({ operator }: Membership): ClusterOperator {
  if (operator === undefined) throw new MusterError('CLUSTER_NO_SERVERS', 'No known Consul servers')
  return operator
}

async function configuration(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { membership, clock } = deps
  const { stale } = await applyConsistency(deps, request)
  const { index, servers } = await operatorOf(membership).raft({ stale })
  const reading = request.consul.hasRaftIndexes ? lastIndexes(membership) : undefined
  const indexes = await (stale && reading ? waitAtMost(clock, staleWaitMs, reading) : reading)
  return json({
    Servers: servers.map(({ id, node, address, leader, voter }) => ({
      ID: id,
      Node: node,
      Address: address,
      Leader: leader,
      ProtocolVersion: raftProtocol,
      Voter: voter,
      ...(reading && { LastIndex: indexes?.get(id) ?? 0 }),
    })),
    Index: index,
  } satisfies RaftConfigurationJson)
}

/** How long a stale read waits for the indexes. The leader may be gone without this server knowing yet. */
const staleWaitMs = 1000

/** Returns each server's last Raft index by ID. Only the leader knows them, so there are none unless it responds. */
async function lastIndexes(membership: Membership): Promise<ReadonlyMap<string, number>> {
  if (membership.leader() === '') return new Map()
  const health = await operatorOf(membership)
    .health()
    .catch(() => undefined)
  return new Map(health?.servers.map(({ id, lastIndex }) => [id, lastIndex]))
}

/** The Raft protocol version of Consul servers since 1.0, which Consul clients print. */
const raftProtocol = '3'

async function removePeer({ membership }: RouteDeps, { query, cause }: ApiRequest): Promise<ApiResponse> {
  const id = query.first('id')
  const address = query.first('address')
  if (id === '' && address === '')
    throw badParameter(
      "Bad request: Must specify either ?id with the server's ID or ?address with IP:port of peer to remove",
    )
  if (id !== '' && address !== '') throw badParameter('Bad request: Must specify only one of ?id or ?address')
  await operatorOf(membership).removePeer(id !== '' ? { id } : { address }, cause())
  return empty()
}

async function transferLeader({ membership }: RouteDeps, { query }: ApiRequest): Promise<ApiResponse> {
  const id = query.first('id')
  await operatorOf(membership).transferLeader(id === '' ? undefined : id)
  return json({ Success: true })
}

import { errorCode, MusterError } from '../../lib/errors.js'
import { hostPort } from '../../lib/net/host-port.js'
import { sameName } from '../../lib/text/same-name.js'
import { tokenForHeader, tokenHeader } from '../../model/acl/token-header.js'
import { lanAddress } from '../addresses.js'
import { upstreamRoute } from '../client/upstreams.js'
import type { ServerPool } from '../client/server-pool.js'
import { isUnreachable, type RequestRoute, type RpcClient } from '../rpc/index.js'
import type { Member, Membership } from '../types.js'
import { decisionHeader, decisionMethods, type DecidedRequest, type DecisionRequest } from './messages.js'

/** The agent of another node, as the destination of a request. */
export interface NodeAgent {
  readonly route: RequestRoute
  /**
   * Returns the headers that give a request the permissions of a token: the token for a server, and a decision for a
   * client agent. Resolves to undefined if the agent is unreachable.
   * @param id the service or check that the request names, or ''
   * @throws MusterError ACL_NOT_FOUND
   */
  credentials(secret: string, request: DecidedRequest, id: string): Promise<readonly string[] | undefined>
}

export interface NodeAgentDeps {
  readonly membership: Pick<Membership, 'members' | 'servers'>
  /** With encryption, it connects only to a peer that authenticates as a server. */
  readonly client: RpcClient
  readonly agentRpc: RpcClient
  /** Has a server make the decision. */
  readonly decide: (secret: string, request: DecisionRequest) => Promise<string>
}

/** Returns a node's agent if the member is alive or leaving; a leaving agent still responds. */
export function nodeAgent(deps: NodeAgentDeps, node: string): NodeAgent | undefined {
  const member = deps.membership
    .members()
    .find(({ name, status }) => (status === 'alive' || status === 'leaving') && sameName(name, node))
  if (member === undefined) return undefined
  // A member chooses its own tags, so they do not show that it is a server.
  const server = deps.membership.servers().find(({ id }) => id === member.id)
  const addresses = [server === undefined ? hostPort(member.address, member.port) : lanAddress(server)]
  return {
    route: upstreamRoute(server === undefined ? deps.agentRpc : deps.client, { addresses: () => addresses }),
    credentials: async (secret, request, id) => {
      if (secret === '') return []
      if (server !== undefined) return [tokenHeader, tokenForHeader(secret)]
      const challenge = await challengeOf(deps, member, id)
      if (challenge === undefined) return undefined
      if (challenge === '') return []
      return [decisionHeader, await deps.decide(secret, { ...request, nodeId: member.id, challenge })]
    },
  }
}

/** Resolves to '' if the agent has no ACLs, and to undefined if it is unreachable. */
async function challengeOf(
  { agentRpc }: NodeAgentDeps,
  { name, address, port }: Member,
  id: string,
): Promise<string | undefined> {
  try {
    return (await decisionMethods.challenge.call(agentRpc, hostPort(address, port), { id })).challenge
  } catch (error) {
    if (isUnreachable(error)) return undefined
    // That agent may be hostile, so it does not get to choose the status or the text of the error.
    throw new MusterError('CLUSTER_UNVERIFIED', `the agent of node "${name}" did not accept the request`, {
      status: 503,
      hint: 'it may be starting; try again, or send the request directly to that agent',
      cause: error,
    })
  }
}

/** Returns a client agent's way to have a server decide. */
export const decideRemotely =
  (pool: Pick<ServerPool, 'call'>): NodeAgentDeps['decide'] =>
  async (secret, request) => {
    try {
      const options = { token: secret, mayRetry: true, isForApplication: true }
      return (await decisionMethods.decide.callServer(pool, request, options)).decision
    } catch (error) {
      if (isUnreachable(error) || errorCode(error) === 'CLUSTER_NO_SERVERS')
        throw new MusterError('CLUSTER_NO_SERVERS', 'No known Consul servers', {
          status: 500,
          hint: "a server must authorize a request for another node; send the request directly to that node's agent",
          cause: error,
        })
      throw error
    }
  }

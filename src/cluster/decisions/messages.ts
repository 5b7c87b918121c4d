import type { NodeBinding } from '../../model/acl/node-binding.js'
import type { SealContext } from '../sealing.js'
import { object, string, type Decoded } from '../../lib/json/decoders.js'
import { items, RpcMethod, text } from '../rpc/index.js'

/*
 * A request for a client agent that another agent has received (`?node=`) does not carry the caller's token:
 *
 * 1. The forwarding agent gets a challenge from the client agent.
 * 2. A server resolves the token, and responds to the challenge with a decision.
 * 3. The request carries the decision, which the client agent accepts once.
 *
 * Both messages are sealed with the client agent's probe key.
 */

const decisionRequest = object({
  nodeId: text,
  method: text,
  target: string,
  /** Sealed by the client agent that has `nodeId`. */
  challenge: string,
})
export type DecisionRequest = Decoded<typeof decisionRequest>

export const decisionMethods = {
  /** To the client agent. */
  challenge: new RpcMethod('acl/challenge', object({ id: string }), object({ challenge: string })),
  /** To a server, with the caller's token. */
  decide: new RpcMethod('acl/decide', decisionRequest, object({ decision: string })),
}

export const decisionHeader = 'muster-decision'

/** An HTTP API request, with the target that the client agent receives. */
export interface DecidedRequest {
  readonly method: string
  readonly target: string
}

/** The challenge names every overridden service of an agent. This many fit into the headers of a request. */
const maxServices = 10_000

export const openedChallenge = object({
  nonce: text,
  /** The names of the services that the request may concern. */
  services: items(String, maxServices),
})
export type Challenge = Decoded<typeof openedChallenge>

/** What the caller may do in one request. */
export interface Decision {
  readonly nonce: string
  readonly accessor: string | undefined
  readonly binding: NodeBinding | undefined
  /** The client agent's node, if the caller may read or write it. */
  readonly nodes: Grants
  readonly services: Grants
}

/** The names that may be read, and those that may also be written. */
export type Grants = Readonly<Record<'read' | 'write', readonly string[]>>

export const challengeContext = (nodeId: string): SealContext => ['challenge', nodeId.toLowerCase()]

export const decisionContext = (nodeId: string, { method, target }: DecidedRequest): SealContext => [
  'decision',
  nodeId.toLowerCase(),
  method,
  target,
]

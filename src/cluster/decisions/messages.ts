import { fieldsOf } from '../../lib/data/plain-data.js'
import type { NodeBinding } from '../../model/acl/node-binding.js'
import { invalidMessage } from '../rpc/index.js'
import type { SealContext } from '../sealing.js'

/*
 * A request for a client agent that another agent has received (`?node=`) does not carry the caller's token:
 *
 * 1. The forwarding agent gets a challenge from the client agent.
 * 2. A server resolves the token, and responds to the challenge with a decision.
 * 3. The request carries the decision, which the client agent accepts once.
 *
 * Both messages are sealed with the client agent's probe key.
 */

export const decisionMethods = {
  /** To the client agent. */
  challenge: 'acl/challenge',
  /** To a server, with the caller's token. */
  decide: 'acl/decide',
} as const

export const decisionHeader = 'muster-decision'

/** An HTTP API request, with the target that the client agent receives. */
export interface DecidedRequest {
  readonly method: string
  readonly target: string
}

export interface Challenge {
  readonly nonce: string
  /** The names of the services that the request may concern. */
  readonly services: readonly string[]
}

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

/**
 * Reads a string of any length, such as a sealed message.
 * @throws MusterError CLUSTER_MESSAGE
 */
export function longText(body: unknown, name: string): string {
  const value = fieldsOf(body)[name]
  if (typeof value !== 'string') throw invalidMessage(`a message about a decision has no string '${name}'`)
  return value
}

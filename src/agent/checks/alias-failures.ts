// The causes and remedies of an alias check that cannot read its target.
import type { AliasTarget } from '../../checks/index.js'
import { isUuid } from '../../lib/text/uuid.js'
import type { AliasFailure } from '../api.js'
import { grantToToken } from '../sync/denials.js'
import type { NodeState } from './watch-node.js'

type Failure = Omit<AliasFailure, 'checkId'>

export const noData = (node: string): Failure => ({
  cause: `the agent has no data of the node ${JSON.stringify(node)} yet, so the status of the check may be out of date`,
  remedy: 'fix the other problems of this agent first; the check needs a connection to a server',
})

export const invalidToken = (node: string): Failure => ({
  cause: `cannot read the node ${JSON.stringify(node)}: the token of the check is mistyped, was deleted or has expired`,
  remedy: 'give the check a valid "token"; if it has none, run "muster acl agent-tokens"',
})

export function deniedRead({ node, service }: AliasTarget, state: NodeState): Failure {
  const name = JSON.stringify(node)
  if (state.node !== undefined)
    return {
      cause: `the node ${name} has no service with the ID ${JSON.stringify(service)} that the token of the check may read`,
      remedy: 'correct "alias_service", or give the token service:read on the name of that service',
    }
  const { accessor } = state
  return {
    cause: `permission denied: the token of the check lacks node:read on ${name}, or no node has that name`,
    remedy:
      accessor === undefined || isUuid(node)
        ? 'give the check a "token" that has node:read on the name of that node'
        : `${grantToToken(accessor, { resource: 'node', access: 'read', name: node })}  # on a server`,
  }
}

// The causes and remedies of an alias check that cannot read its target.
import type { AliasTarget } from '../../checks/index.js'
import type { CheckDefinition } from '../../config/index.js'
import { isUuid } from '../../lib/text/uuid.js'
import { ruleFor, type AccessDenied } from '../../policy/index.js'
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

export const unresolvedContainerToken: Failure = {
  cause: 'no server has resolved the token for containers yet, so the status of the check may be out of date',
  remedy: 'fix the other problems of this agent first; the check needs a connection to a server',
}

const containerKeys = ['sources.docker.token']

export const invalidContainerToken: Failure = {
  tokenKeys: containerKeys,
  cause: 'permission denied: the token for containers is mistyped, was deleted or has expired',
  remedy: 'set sources.docker.token to a valid token',
}

/** For an alias in a label. It shows only names that the token may know, since the output of the check repeats it. */
export function deniedLabel({ missing, disclosed, accessor }: AccessDenied, { token }: CheckDefinition): Failure {
  const { resource, access, isPrefix } = missing
  const { permission, name } = disclosed
  const lacks = `permission denied: the token for containers lacks ${permission}`
  if (name === undefined || isPrefix || (resource !== 'node' && resource !== 'service') || access === 'list')
    return {
      tokenKeys: containerKeys,
      cause: `${lacks} on the target of the alias, or the target does not exist`,
      remedy: `correct the label; if containers may read the target, set sources.docker.token to a token that has ${permission} on its name`,
    }
  return {
    tokenKeys: token === '' ? containerKeys : [],
    cause: `${lacks} on ${JSON.stringify(name)}`,
    remedy:
      token === ''
        ? `remove the label, or set sources.docker.token to a token that has ${ruleFor(missing)}`
        : `${grantToToken(accessor, { resource, access, name })}  # on a server, if all containers may ${access} that`,
  }
}

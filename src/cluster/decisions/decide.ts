import type { CatalogReads } from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'
import type { AclAuthorizer, Caller } from '../../model/acl/access.js'
import { readMessage, type RpcRequirements, type RpcServer } from '../rpc/index.js'
import { seal, unseal } from '../sealing.js'
import {
  challengeContext,
  decisionContext,
  decisionMethods,
  openedChallenge,
  type Decision,
  type DecisionRequest,
  type Grants,
} from './messages.js'

const decideAccess: RpcRequirements = {
  from: 'agents',
  requires: { checkedByHandler: 'any token may have its own permissions sealed for a client agent' },
  filtersBy: 'nothing',
  rejectDuringFailover: true,
}

export function registerDecisionHandler(
  server: Pick<RpcServer, 'handle'>,
  catalog: Pick<CatalogReads, 'members'>,
): void {
  decisionMethods.decide.handle(server, decideAccess, async (request, { authorize }) => ({
    decision: decide(catalog, await authorize(), request),
  }))
}

/**
 * Returns the sealed decision on a request for a client agent.
 * @throws MusterError CLUSTER_UNVERIFIED (503) if the challenge is not from that agent
 */
export function decide(
  { members }: Pick<CatalogReads, 'members'>,
  { authorizer, token }: Caller,
  request: DecisionRequest,
): string {
  const { info, probeKey } = members.get(request.nodeId) ?? {}
  const opened =
    probeKey === undefined ? undefined : unseal(probeKey, challengeContext(request.nodeId), request.challenge)
  if (info === undefined || probeKey === undefined || opened === undefined)
    throw new MusterError('CLUSTER_UNVERIFIED', 'the agent at the address of that node could not prove its identity', {
      status: 503,
      hint: 'it may have just restarted; try again, or send the request directly to that agent',
    })
  const challenge = readMessage('a challenge', openedChallenge, opened)
  const isWrite = request.method !== 'GET' && request.method !== 'HEAD'
  const decision: Decision = {
    nonce: challenge.nonce,
    accessor: token?.accessor,
    binding: authorizer.binding,
    nodes: grantsOn(authorizer, 'node', [info.name], isWrite),
    services: grantsOn(authorizer, 'service', challenge.services, isWrite),
  }
  return seal(probeKey, decisionContext(request.nodeId, request), decision)
}

function grantsOn(
  authorizer: AclAuthorizer,
  resource: 'node' | 'service',
  names: readonly string[],
  isWrite: boolean,
): Grants {
  const write = new Set(isWrite ? names.filter(name => authorizer.allows(resource, 'write', name)) : [])
  return {
    read: names.filter(name => !write.has(name) && authorizer.allows(resource, 'read', name)),
    write: [...write],
  }
}

import { revokeMachine, tokensOfNode } from '../../../acl/store/index.js'
import { awaitedNodesOf, memberLeft, removeAwaitedNode, type MemberRecord } from '../../../catalog/index.js'
import { isSecondary, type Settings } from '../../../config/index.js'
import { MusterError, errorCode } from '../../../lib/errors.js'
import { sameName } from '../../../lib/text/same-name.js'
import type { MachineRemovalJson } from '../../../model/api/operator.js'
import { checkPermission } from '../../../policy/index.js'
import type { RouteDeps } from '../../deps.js'
import { required } from '../../reads/selection.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { ApiRequest, Route } from '../../route.js'
import type { Cause } from '../../../model/changes.js'

export const operatorMachineRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/operator/machine/*',
    allowsUnprintable: true,
    accepts: 'forwarded',
    DELETE: {
      summary: 'Remove a machine and its tokens',
      details:
        'Also requires `acl:write`. The path ends with the node name. `DeletedTokens` has the accessor IDs of its tokens, and `RemainingTokens` those that a file declares or that belong to the primary datacenter. If the machine that enrolled under this name is now a member under another name, only the previous name is removed, and `RenamedTo` has the current name. The status is 409 for the server that handles the request, and for a running agent that would return by itself.',
      requires: { resource: 'operator', access: 'write' },
      filtersBy: 'nothing',
      handler: request => remove(deps, request),
    },
  },
]

/** The tokens go before the member, so that it cannot register again. An interrupted request can be repeated. */
async function remove(deps: RouteDeps, { rest, caller, cause }: ApiRequest): Promise<ApiResponse> {
  checkPermission(caller, 'acl', 'write')
  const { catalog, clock } = deps
  const settings = deps.settings()
  const node = required(rest, 'Missing node name')
  const { datacenter } = settings
  await catalog.barrier()
  const members = catalog.members.named(node)
  const hasTokens = tokensOfNode(catalog, node, datacenter).length > 0 || catalog.enrollments.get(node) !== undefined
  const awaited = awaitedNodesOf(catalog).find(one => sameName(one.node, node))
  if (members.length === 0 && !hasTokens && awaited === undefined)
    throw new MusterError('CLUSTER_UNKNOWN_MEMBER', `there is no machine ${JSON.stringify(node)}`, {
      status: 404,
      hint: '"muster members" lists the names; for an external node, use /v1/catalog/deregister',
    })
  for (const member of members) assertWillStayAway(member, hasTokens, settings)
  // Raft may reject a removal that would cost the quorum, and the server then needs its tokens.
  const servers = members.flatMap(({ info }) => (info.server ? info.id : []))
  for (const id of servers) await removeFromRaft(deps, id, cause())
  const { id = awaited?.id ?? '', name = node } =
    (members.find(({ state }) => state !== 'left') ?? members[0])?.info ?? {}
  const machine = { node: name, datacenter, isSecondary: isSecondary(settings) }
  const enrollment = catalog.enrollments.get(node)
  const renamed = id === '' ? catalog.members.get(enrollment?.nodeId ?? '') : undefined
  const wasServer = members.some(({ info }) => info.server) || enrollment?.server === true
  const { deleted = [], remaining = [] } = settings.acl.enabled
    ? (await catalog.execute(revokeMachine(machine, id, clock.now()), cause)).result
    : {}
  // A running server joins Raft again by itself, which it may have done before its removal was recorded.
  // Its new member would have a name, so a voter without one is another server.
  for (const id of servers) await removeFromRaft(deps, id, cause(), [...notInRaft, 'CLUSTER_UNIDENTIFIED_PEER'])
  for (const { info } of catalog.members.named(node)) await catalog.execute(memberLeft(info.id, undefined), cause)
  if (awaited !== undefined) await catalog.execute(removeAwaitedNode(awaited.id), cause)
  deps.log.info('removed a machine', { node: name, deleted: deleted.map(({ accessor }) => accessor) })
  return json({
    Node: name,
    Server: wasServer,
    ...(renamed !== undefined && { RenamedTo: renamed.info.name }),
    DeletedTokens: deleted.map(({ accessor }) => accessor),
    RemainingTokens: remaining.map(({ accessor }) => accessor),
  } satisfies MachineRemovalJson)
}

/** A running agent returns by itself, unless it needs a token of its own, or admission to Raft. */
function assertWillStayAway({ info, state, absence }: MemberRecord, hasTokens: boolean, settings: Settings): void {
  if (state !== 'alive' || absence?.reason === 'restarting') return
  const running = (reason: string, hint: string): MusterError =>
    new MusterError('CLUSTER_MEMBER_RUNNING', `${info.name} ${reason}`, { status: 409, hint })
  if (sameName(info.name, settings.nodeName))
    throw running('is the server that received this request', 'send it to another server')
  if (settings.acl.enabled && (info.server ? settings.engine === 'etcd' : hasTokens)) return
  throw running(
    'is running, and would rejoin by itself, because it has no credentials of its own that could be deleted',
    'run "muster leave" on it, or shut it down and wait until "muster members" shows it as failed',
  )
}

const notInRaft: readonly string[] = ['CLUSTER_UNKNOWN_PEER', 'CLUSTER_NO_RAFT']

async function removeFromRaft({ membership }: RouteDeps, id: string, cause: Cause, ignored = notInRaft): Promise<void> {
  try {
    await membership.operator?.removePeer({ id }, cause)
  } catch (error) {
    if (!ignored.includes(errorCode(error) ?? '')) throw error
  }
}

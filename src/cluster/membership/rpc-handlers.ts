import { checkPermission } from '../../policy/index.js'
import { checkBoundIdentity } from '../../catalog/index.js'
import { isSameAgent, nodeIdInUse } from '../../model/catalog/same-agent.js'
import { MusterError } from '../../lib/errors.js'
import type { RpcCaller, RpcRequirements, RpcServer } from '../rpc/index.js'
import { serversOnly, requiresNodeWrite, openToAgents } from '../rpc-requirements.js'
import { methods, maxServers } from '../server-messages.js'
import { timings } from '../timings.js'
import type { AgentInfo, Membership, RestartPlan, ServerInfo } from '../types.js'
import type { HeartbeatProcessor } from './leases/heartbeats.js'
import type { MemberLists } from './member-lists.js'
import { notLeaderError } from './session-renewals.js'
import type { MembershipOptions } from './types.js'
import { memberMethods } from './membership-messages.js'

export interface MembershipRpcDeps extends Pick<MembershipOptions, 'onReport' | 'catalog' | 'self' | 'log'> {
  readonly membership: Pick<Membership, 'servers' | 'leader' | 'peers' | 'datacenters' | 'forceLeave'>
  readonly lists: Pick<MemberLists, 'respond'>
  readonly heartbeats: HeartbeatProcessor
  /** Whether this server runs the leader tasks, which include expiring sessions. */
  readonly isTaskLeader: () => boolean
  /** Whether this server has left the cluster. It keeps serving RPCs for a while afterward. */
  readonly hasLeft: () => boolean
  /** Marks a member as left. */
  readonly leave: (id: string) => Promise<void>
  /** Records a member's announced restart, during which it counts as alive without heartbeats. */
  readonly restart: (id: string, plan: RestartPlan) => Promise<void>
  /** Whether to handle the `join/hello` handshake here. With Raft, the bootstrap code handles it. */
  readonly handlesHello: boolean
}

/** For RPCs about a member. The caller needs write permission on the member's node. */
const memberAccess: RpcRequirements = {
  from: 'agents',
  requires: { checkedByHandler: 'needs permission on the node of the member that the message names by ID' },
  filtersBy: 'nothing',
  rejectDuringFailover: true,
}

const operatorAccess: RpcRequirements = {
  from: 'agents',
  requires: { resource: 'operator', access: 'write' },
  filtersBy: 'nothing',
  rejectDuringFailover: true,
}

/** Registers a server's RPCs for heartbeat, list, leave, restart, force-leave, session renewal and handshake. */
export function registerMembershipHandlers(server: RpcServer, deps: MembershipRpcDeps): void {
  const { membership, lists, heartbeats, catalog, hasLeft, self, leave, restart, log } = deps
  const nodeOf = (id: string): string => catalog.members.get(id)?.info.name ?? ''
  // After leaving, this server's member list is stale and its updates reach nobody, so the caller must use another
  // server.
  const assertNotLeft = (): void => {
    if (hasLeft()) throw new MusterError('CLUSTER_UNREACHABLE', 'this server has left the cluster', { status: 503 })
  }
  memberMethods.heartbeat.handle(
    server,
    memberAccess,
    async ({ problemReport, newRevisions, ...beat }, { authorize }) => {
      assertNotLeft()
      assertDatacenter(beat.info, self())
      const caller = await authorize()
      checkPermission(caller, 'node', 'write', beat.info.name)
      checkBoundIdentity(caller, catalog, beat.info.name, beat.info.id)
      // A renamed member replaces its previous node, so the caller needs permission on both names.
      const ttl = await heartbeats.beat(beat, replaced => {
        checkPermission(caller, 'node', 'write', replaced.name)
      })
      deps.onReport?.(beat.info, { problemReport, newRevisions }, timings(ttl).markerMs)
      const { members } = catalog
      return {
        ttl,
        every: timings(ttl).heartbeatMs,
        dueIn: heartbeats.dueIn(ttl),
        servers: membership.servers(),
        leader: membership.leader(),
        peers: membership.peers(),
        datacenters: membership.datacenters(),
        membersRevision: members.topics.all().index,
        memberCounts: { members: members.count, failed: members.countOf('failed'), left: members.countOf('left') },
      }
    },
  )
  memberMethods.list.handle(server, { ...requiresNodeWrite, rejectDuringFailover: true }, request => {
    assertNotLeft()
    return lists.respond(request)
  })
  const authorizeSender = async (id: string, sender: AgentInfo, { authorize }: RpcCaller): Promise<void> => {
    assertNotLeft()
    // The member may have joined through another server a moment ago.
    if (nodeOf(id) === '') await catalog.barrier()
    checkPermission(await authorize(), 'node', 'write', nodeOf(id))
    const member = catalog.members.get(id)
    if (member !== undefined && !isSameAgent(member.info, sender)) throw nodeIdInUse(member.info)
  }
  memberMethods.leave.handle(server, memberAccess, async ({ id, info }, caller) => {
    await authorizeSender(id, info, caller)
    log.debug('a member is leaving', { id })
    await leave(id)
  })
  memberMethods.restart.handle(server, memberAccess, async ({ id, info, ...plan }, caller) => {
    await authorizeSender(id, info, caller)
    await restart(id, plan)
  })
  registerServerHandlers(server, deps)
}

/** Registers the RPCs that are not about the calling agent: force-leave, session renewal and the join handshake. */
function registerServerHandlers(server: RpcServer, deps: MembershipRpcDeps): void {
  const { membership, catalog, isTaskLeader, self, handlesHello } = deps
  memberMethods.forceLeave.handle(server, operatorAccess, async ({ name, prune }, { authorize, address }) => {
    const accessor = (await authorize()).token?.accessor
    await membership.forceLeave(name, prune, '', { request: 'PUT /v1/agent/force-leave', accessor, address })
  })
  memberMethods.renewSession.handle(server, serversOnly, ({ id }) => {
    if (!isTaskLeader()) throw notLeaderError()
    catalog.sessionRenewed(id)
  })
  if (!handlesHello) return
  // This server does not bootstrap with others: it reports a cluster of its own, named by its node ID.
  methods.hello.handle(server, openToAgents, () => ({
    self: self(),
    datacenter: self().datacenter,
    cluster: self().id,
    expect: 0,
    hasCatalog: false,
    servers: membership.servers().slice(0, maxServers),
  }))
}

function assertDatacenter({ name, datacenter }: AgentInfo, self: ServerInfo): void {
  if (datacenter === self.datacenter) return
  throw new MusterError('CLUSTER_DATACENTER', `Member '${name}' part of wrong datacenter '${datacenter}'`, {
    status: 400,
    hint: `this datacenter is ${self.datacenter}; use -wan to join other datacenters`,
  })
}

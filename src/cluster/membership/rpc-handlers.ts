import { checkPermission } from '../../acl/policy/index.js'
import type { Catalog } from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { RpcCaller, RpcRequirements, RpcServer } from '../rpc/index.js'
import { amongServers, asAgent, openRpc } from '../rpc-requirements.js'
import { methods, maxServers, readHello, type HelloResponse } from '../server-messages.js'
import type { Member, Membership, RestartPlan, ServerInfo } from '../types.js'
import type { Heartbeats } from './leases/heartbeats.js'
import { heartbeatInterval } from './leases/lease-ttl.js'
import { readForceLeave, readHeartbeat, readId, readRestart } from './membership-messages.js'
import { notLeaderError } from './leases/renewals.js'
import { memberMethods, type HeartbeatResponse, type MemberList } from './types.js'

export interface MembershipRpcDeps {
  readonly membership: Pick<Membership, 'servers' | 'leader' | 'peers' | 'datacenters' | 'forceLeave'>
  /** The member list for client agents, which cache it until the members change. */
  readonly members: () => readonly Member[]
  readonly heartbeats: Heartbeats
  readonly catalog: Catalog
  readonly isTaskLeader: () => boolean
  /** Whether this server has left the cluster. It keeps serving RPCs for a while afterward. */
  readonly hasLeft: () => boolean
  readonly self: () => ServerInfo
  readonly leave: (id: string) => Promise<void>
  readonly restart: (id: string, plan: RestartPlan) => Promise<void>
  /** Whether to handle `join/hello` here. Otherwise cluster formation handles it. */
  readonly hello: boolean
  readonly log: Logger
}

/** For RPCs about a member. The caller needs write permission on the member's node. */
const aboutMember: RpcRequirements = {
  from: 'agents',
  needs: { decidedInside: 'needs permission on the node of the member that the message names by ID' },
  shows: 'nothing secret',
  anyServer: true,
}

const byOperators: RpcRequirements = {
  from: 'agents',
  needs: { resource: 'operator', access: 'write' },
  shows: 'nothing secret',
}

export function registerMembershipHandlers(server: RpcServer, deps: MembershipRpcDeps): void {
  const { membership, members, heartbeats, catalog, hasLeft, self, leave, restart, log } = deps
  const revision = (): number => catalog.members.topics.all().index
  const nodeOf = (id: string): string => catalog.members.get(id)?.info.name ?? ''
  // After leaving, this server's member list is stale and its updates reach nobody, so the caller must use another
  // server.
  const mustBePresent = (): void => {
    if (hasLeft()) throw new MusterError('CLUSTER_UNREACHABLE', 'this server has left the cluster', { status: 503 })
  }
  server.handle(memberMethods.heartbeat, aboutMember, async (body, { who }): Promise<HeartbeatResponse> => {
    mustBePresent()
    const beat = readHeartbeat(body, self().datacenter)
    const { id, name } = beat.info
    const caller = await who()
    // A renamed member replaces its previous node, so the caller needs permission on both names.
    for (const node of new Set([name, nodeOf(id) || name])) checkPermission(caller, 'node', 'write', node)
    const ttl = await heartbeats.beat(beat)
    return {
      ttl,
      every: heartbeatInterval(ttl),
      dueIn: heartbeats.dueIn(ttl),
      servers: membership.servers(),
      leader: membership.leader(),
      peers: membership.peers(),
      datacenters: membership.datacenters(),
      membersRevision: revision(),
    }
  })
  server.handle(memberMethods.list, asAgent, (): Promise<MemberList> => {
    mustBePresent()
    return Promise.resolve({ revision: revision(), members: members() })
  })
  const authorizedId = async (body: unknown, { who }: RpcCaller): Promise<string> => {
    mustBePresent()
    const id = readId(body)
    // The member may have joined through another server a moment ago.
    if (nodeOf(id) === '') await catalog.barrier()
    checkPermission(await who(), 'node', 'write', nodeOf(id))
    return id
  }
  server.handle(memberMethods.leave, aboutMember, async (body, caller) => {
    const id = await authorizedId(body, caller)
    log.debug('a member is leaving', { id })
    await leave(id)
    return {}
  })
  server.handle(memberMethods.restart, aboutMember, async (body, caller) => {
    await restart(await authorizedId(body, caller), readRestart(body))
    return {}
  })
  registerServerHandlers(server, deps)
}

function registerServerHandlers(server: RpcServer, deps: MembershipRpcDeps): void {
  const { membership, catalog, isTaskLeader, self, hello } = deps
  server.handle(memberMethods.forceLeave, byOperators, async body => {
    const { name, prune } = readForceLeave(body)
    await membership.forceLeave(name, prune, '')
    return {}
  })
  server.handle(memberMethods.renewSession, amongServers, body => {
    const id = readId(body)
    if (!isTaskLeader()) return Promise.reject(notLeaderError())
    catalog.sessionRenewed(id)
    return Promise.resolve({})
  })
  if (hello) registerHelloHandler(server, { membership, self })
}

function registerHelloHandler(
  server: RpcServer,
  { membership, self }: Pick<MembershipRpcDeps, 'membership' | 'self'>,
): void {
  server.handle(methods.hello, openRpc, (body): Promise<HelloResponse> => {
    readHello(body)
    return Promise.resolve({
      self: self(),
      datacenter: self().datacenter,
      cluster: self().id,
      expect: 0,
      carries: false,
      servers: membership.servers().slice(0, maxServers),
    })
  })
}

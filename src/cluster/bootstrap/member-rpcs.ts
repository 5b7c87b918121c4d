import { checkPermission } from '../../acl/policy/index.js'
import type { Caller } from '../../acl/model/access.js'
import { MusterError } from '../../lib/errors.js'
import type { Admission } from './join/admission.js'
import { handleVoteRequest, isVoteValid, type BootstrapState } from './discovery/bootstrap-votes.js'
import type { ServerGroup } from './discovery/server-group.js'
import type { MemberContext } from './member-context.js'
import { methods, readServer, type ServerRaftStatus } from '../server-messages.js'
import type { RaftOperator } from './raft/raft-operator.js'
import type { Position } from './recovery/position.js'
import { readSecurity } from './encryption/security-messages.js'
import { MessageReader, type RpcRequirements } from '../rpc/index.js'
import { amongServers, openToServers } from '../rpc-requirements.js'
import type { ServerInfo } from '../types.js'
import { unknownPeer } from './raft/unknown-peer.js'
import { isOlderMinor } from '../../store/etcd/supervisor/index.js'

/** Dependencies of the handlers for server-to-server RPCs. */
export interface MemberRpcDeps {
  readonly life: MemberContext
  readonly admission: Admission
  readonly operator: RaftOperator
  /** The cluster in which this server is a voter. */
  readonly cluster: () => string | undefined
  readonly founding: () => BootstrapState
  /** Persists a changed bootstrap vote before it returns. */
  readonly keep: (founding: BootstrapState) => void
  /** Reports an etcd version conflict with the server that would bootstrap the cluster. */
  readonly reportConflict: (error: MusterError) => void
  /** Whether this server may cast a bootstrap vote. */
  readonly mayPromise: () => boolean
  /** The token of the join attempt in progress. */
  readonly entering: () => string | undefined
  /** This server's Raft position during `raft/peers.json` recovery. */
  readonly position: () => Position | undefined
}

/** Registers the RPCs that servers use during and after cluster formation. */
export function registerServerHandlers(group: ServerGroup, calls: MemberRpcDeps): void {
  registerBootstrapHandlers(group, calls)
  registerJoinHandlers(group, calls)
  registerMemberHandlers(group, calls)
}

function registerBootstrapHandlers(group: ServerGroup, calls: MemberRpcDeps): void {
  const { life, founding, keep, mayPromise, reportConflict, cluster, position } = calls
  group.handle(methods.promise, openToServers, async body => {
    const asked = new MessageReader(body, 'a bootstrap vote request')
    const version = await life.process.programVersion()
    const formed = cluster()
    if (formed !== undefined) return { cluster: formed }
    if (!mayPromise()) return { promised: false, to: '' }
    const from = asked.text('from')
    const conflict = versionConflict(
      { name: `server ${life.self.name}`, version },
      { name: `server ${life.contacts.get(from)?.name ?? from}`, version: asked.optionalText('etcd') },
    )
    if (conflict !== undefined) {
      reportConflict(conflict)
      throw conflict
    }
    const { founding: after, answer } = handleVoteRequest(
      founding(),
      { id: from, carries: asked.flag('carries') },
      asked.text('token'),
    )
    keep(after)
    return answer
  })
  group.handle(methods.meant, openToServers, body =>
    Promise.resolve({
      meant: isVoteValid(founding(), new MessageReader(body, 'a bootstrap vote query').text('token')),
    }),
  )
  group.handle(methods.recovery, openToServers, () => {
    const own = position()
    return own === undefined
      ? Promise.reject(
          new MusterError('CLUSTER_NOT_RECOVERING', 'this server is not recovering from raft/peers.json', {
            status: 409,
          }),
        )
      : Promise.resolve(own)
  })
}

function registerJoinHandlers(group: ServerGroup, { life, admission, cluster, entering }: MemberRpcDeps): void {
  group.handle(methods.enter, joinRequirements, async (body, caller) => {
    const asked = new MessageReader(body, 'a join request')
    const formed = cluster()
    if (formed === undefined) return { wait: `server ${life.self.name} is not part of the cluster yet` }
    const server = readServer((body as { readonly server: unknown }).server)
    checkDatacenter(server, life.self)
    const token = asked.text('token')
    if (!caller.isServer() && !(await admission.isKnown(server, token))) checkMayJoin(await caller.who(), server)
    const conflict = versionConflict(
      { name: `server ${server.name}`, version: asked.optionalText('etcd') },
      { name: 'the cluster', version: await life.process.clusterVersion() },
    )
    if (conflict !== undefined) throw conflict
    life.contacts.welcome(server)
    life.member.soon()
    return admission.enter({ server, peerUrl: asked.text('peerUrl'), token }, formed)
  })
  group.handle(methods.entering, openToServers, body =>
    Promise.resolve({ entering: entering() === new MessageReader(body, 'a join status query').text('token') }),
  )
  group.handle(methods.readdress, amongServers, async body => {
    const asked = new MessageReader(body, 'a change of address')
    requireLeader(life)
    const members = await life.admin.members(true)
    const member = members.find(({ name }) => name === asked.text('id'))
    if (member === undefined) throw unknownPeer(`id "${asked.text('id')}"`)
    await life.admin.update(member.id, [asked.text('peerUrl')])
    life.member.soon()
    return {}
  })
}

/**
 * A joining server receives the entire catalog, including token secrets. Known servers (bootstrap participants and
 * previous members) need no token, because none exists before ACLs are bootstrapped.
 */
export const joinRequirements: RpcRequirements = {
  from: 'servers',
  needs: { decidedInside: 'a server that is known may, at the address where it is known; others need acl:write' },
  shows: 'nothing secret',
}

/** @throws MusterError CLUSTER_WRONG_DATACENTER */
export function checkDatacenter({ name, datacenter }: ServerInfo, self: ServerInfo): void {
  if (datacenter !== self.datacenter)
    throw new MusterError('CLUSTER_WRONG_DATACENTER', `Member '${name}' part of wrong datacenter '${datacenter}'`)
}

/** @throws MusterError ACL_DENIED */
export const checkMayJoin = (caller: Caller, { name }: ServerInfo): void => {
  checkPermission(caller, 'acl', 'write', undefined, {
    message: `Permission denied: server '${name}' is new to this cluster and would receive the entire catalog: set its acl.tokens.agent to a token with acl:write until it has joined`,
  })
}

function registerMemberHandlers(group: ServerGroup, { life, operator, cluster }: MemberRpcDeps): void {
  group.handle(methods.status, openToServers, async () => localServerStatus(life))
  group.handle(methods.members, openToServers, async () => {
    requireLeader(life)
    const members = await life.admin.members(true)
    return { cluster: cluster() ?? '', members: members.map(({ id }) => id), linearizable: true }
  })
  group.handle(methods.remove, amongServers, async body => {
    if (!(await operator.remove(new MessageReader(body, 'a removal').text('id'))))
      throw new MusterError('CLUSTER_UNKNOWN_PEER', 'the server is not a Raft member')
    await life.member.look()
    return {}
  })
  group.handle(methods.moveLeader, amongServers, async body => {
    await operator.moveLeader(new MessageReader(body, 'a hand-over').text('to'))
    return {}
  })
  group.handle(methods.health, amongServers, () => operator.ownHealth())
  group.handle(methods.security, amongServers, () => {
    const { now, wanted } = life.process.security
    return Promise.resolve({ now, wanted })
  })
  group.handle(methods.secure, amongServers, async body => {
    await life.process.secure(readSecurity(body))
    life.member.soon()
    return {}
  })
}

/** Returns this server's current Raft status. */
export async function localServerStatus({
  self,
  admin,
  member,
}: Pick<MemberContext, 'self' | 'admin' | 'member'>): Promise<ServerRaftStatus> {
  const status = await admin.status()
  return {
    id: self.id,
    cluster: status.cluster,
    member: status.member,
    leader: status.leader,
    learner: status.learner,
    term: status.term,
    index: status.appliedIndex,
    lastContact: status.leader === '' ? member.lastContact : 0,
  }
}

function requireLeader({ member }: MemberContext): void {
  if (member.leader.address === '') throw new MusterError('STORE_NO_LEADER', 'No cluster leader')
}

/** A server or cluster and its etcd version. The version is undefined if an earlier muster release did not send it. */
interface Runs {
  readonly name: string
  readonly version: string | undefined
}

/** etcd admits no member that is older than its cluster. Returns the ETCD_VERSION error for such a pair. */
function versionConflict(joining: Runs, cluster: Runs): MusterError | undefined {
  if (!isOlderMinor(joining.version ?? '', cluster.version ?? '')) return undefined
  return new MusterError(
    'ETCD_VERSION',
    `${joining.name} has etcd ${joining.version} and cannot join ${cluster.name}, which has etcd ${cluster.version}`,
    { status: 409, hint: 'install the same minor version of etcd on all servers' },
  )
}

// Collects the etcd versions of a cluster for `versionConflict`: before this server admits another one, and before it
// starts its own etcd.

import {
  dependsOnMembers,
  isOlderMinor,
  versionConflict,
  type ClusterVersions,
  type EtcdStart,
} from '../../../store/etcd/supervisor/index.js'
import { lanAddress, peerAddress } from '../../addresses.js'
import { joinFailureOf } from '../../join-failure.js'
import type { ServerInfo } from '../../types.js'
import type { MemberContext } from '../member-context.js'

/** An etcd member, whose `name` is its server's node ID. */
interface Peer {
  readonly name: string
  readonly peerUrls: readonly string[]
}

/** Rejects with ETCD_VERSION if a server's etcd does not fit this server's cluster. */
export async function checkJoinerVersion(
  context: MemberContext,
  { id, name }: ServerInfo,
  peerUrl: string,
  version: string,
): Promise<void> {
  const agreed = await context.etcdProcess.clusterVersion()
  const server = { name: `server ${name}`, version, isJoining: true }
  const members = dependsOnMembers(server, agreed) ? await context.admin.members(true) : []
  // Skip the member that the joiner replaces, and a learner that has never started.
  const peers = members.filter(one => one.name !== '' && one.name !== id && !one.peerUrls.includes(peerUrl))
  const conflict = versionConflict(server, await queryVersions(context, peers, agreed))
  if (conflict !== undefined) throw conflict
}

/**
 * Rejects with ETCD_VERSION if this server must not start this version of etcd. Normally its data shows that the
 * version fits, so a start needs no other server.
 */
export async function checkOwnVersion(context: MemberContext, start: EtcdStart, version: string): Promise<void> {
  if (start.how === 'bootstrap') return
  const server = { name: `server ${context.self.name}`, version, isJoining: start.how === 'join' }
  const agreed = await context.etcdProcess.storedClusterVersion()
  const conflict = dependsOnMembers(server, agreed)
    ? versionConflict(server, await versionsForStart(context, start, agreed))
    : undefined
  context.failures.set('etcd-version', conflict && joinFailureOf(conflict))
  if (conflict !== undefined) throw conflict
}

async function versionsForStart(
  context: MemberContext,
  start: EtcdStart,
  agreed: string | undefined,
): Promise<ClusterVersions> {
  const { self, etcdProcess } = context
  const members =
    start.how === 'join'
      ? start.members.map(({ name, peerUrl }) => ({ name, peerUrls: [peerUrl] }))
      : etcdProcess.lastMembers
  // A recovery has only the data to go by, and so has a server that has lost its list of members.
  if (start.how === 'force-new-cluster' || members.length === 0)
    return { agreed, members: [{ name: 'its cluster', version: agreed }] }
  const peers = members.filter(({ name }) => name !== self.id)
  return queryVersions(context, peers, agreed)
}

/** The members may have agreed on a later version than this server's data has, for example if that is an old copy. */
async function queryVersions(
  context: MemberContext,
  peers: readonly Peer[],
  agreedLocally: string | undefined,
): Promise<ClusterVersions> {
  const members = await Promise.all(peers.map(peer => queryMember(context, peer)))
  let agreed = agreedLocally
  for (const { agreed: reported = '' } of members)
    if (reported !== '' && (agreed === undefined || isOlderMinor(agreed, reported))) agreed = reported
  return { agreed, members }
}

/** Prefers the version that runs. If the member's etcd is stopped, its agent knows the version that it will start. */
async function queryMember(
  { etcdProcess, knownServers, signal }: MemberContext,
  { name: id, peerUrls: [peerUrl = ''] }: Peer,
): Promise<{ readonly name: string; readonly version: string | undefined; readonly agreed?: string | undefined }> {
  const info = knownServers.get(id)
  const name = `server ${info?.name ?? peerAddress(peerUrl)}`
  const running = await etcdProcess.peerVersions(peerUrl)
  if (running !== undefined) return { name, ...running }
  const response = info && (await knownServers.hello(lanAddress(info), signal).catch(() => undefined))
  return { name, version: response?.self.id === id ? response.pendingEtcd : undefined }
}

import type { EtcdAdmin, Store } from '../../store/index.js'
import { MusterError } from '../../lib/errors.js'
import type { RecentFailures } from '../recent-failures.js'
import type { RpcClient, RpcMethod } from '../rpc/index.js'
import { pause } from '../../lib/async/pause.js'
import type { KnownLanServers } from './discovery/known-servers.js'
import type { FormationFiles } from './files.js'
import type { FormationRecord } from './formation-record.js'
import type { FormationOptions } from './options.js'
import type { LocalEtcdMember } from './raft/local-member.js'
import type { RecordRaftChange } from './types.js'
import { lanAddress } from '../addresses.js'
import type { ServerRaftStatus } from '../server-messages.js'

/** The dependencies of the functions that bootstrap, join, leave or recover an etcd cluster on this server. */
export interface MemberContext extends Omit<FormationOptions, 'openStore'> {
  readonly files: FormationFiles
  /** Lists every voter with a name; see `raft/voter-names.ts`. */
  readonly admin: EtcdAdmin
  /** The cached Raft state of the local etcd. */
  readonly member: LocalEtcdMember
  readonly knownServers: KnownLanServers
  readonly isDamaged: (id: string) => boolean
  /** The state persisted in `servers.json`: cluster ID, bootstrap vote and known servers. */
  readonly record: FormationRecord
  /** Why the last attempt to bootstrap or join has failed or is waiting (`job`), or etcd may not start. */
  readonly failures: RecentFailures
  readonly rpc: Pick<RpcClient, 'call'>
  readonly recordRaftChange: RecordRaftChange
  /** Aborted when the server leaves or stops. */
  readonly signal: AbortSignal
  readonly newId: () => string
  readonly openStore: () => Promise<Store>
}

/** Whether the server has single-server data that would be lost if it did not bootstrap the cluster. */
export const hasCatalogToImport = ({ singleServerCatalog }: Pick<MemberContext, 'singleServerCatalog'>): boolean =>
  (singleServerCatalog?.summary.records ?? 0) > 0

/** Polls the local etcd until `condition` is true. Returns false on abort or after `ms`. */
export async function pollUntil(
  { member, clock, signal }: Pick<MemberContext, 'member' | 'clock' | 'signal'>,
  condition: () => boolean,
  ms = Infinity,
): Promise<boolean> {
  const deadline = clock.monotonic() + ms
  while (!signal.aborted) {
    await member.poll()
    if (condition()) return true
    if (clock.monotonic() >= deadline) return false
    await pause(clock, 50, signal)
  }
  return false
}

/** Stops the local etcd, if it is running, and moves its data aside. */
export async function stopAndDiscardData(
  { etcdProcess, member }: Pick<MemberContext, 'etcdProcess' | 'member'>,
  options?: { readonly hasDiverged: boolean },
): Promise<void> {
  member.stop()
  await etcdProcess.stop()
  if (etcdProcess.hasData) etcdProcess.discardData(options)
}

/** Calls the server with this node ID, which has two seconds to respond. */
export async function callKnownServer<Request, Response>(
  { knownServers, rpc, signal }: Pick<MemberContext, 'knownServers' | 'rpc' | 'signal'>,
  id: string,
  method: RpcMethod<Request, Response>,
  request: Request,
): Promise<Response> {
  const info = knownServers.get(id)
  if (info === undefined) throw new MusterError('CLUSTER_UNREACHABLE', `server ${id} is not known`)
  return method.call(rpc, lanAddress(info), request, { timeout: 2000, signal })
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

import * as from from './read-messages.js'
import * as to from './write-messages.js'
import { decodeMessage, type MessageDecoder } from './read-messages.js'
import { encodeMessage, type MessageEncoder } from './write-messages.js'

/** An etcd API method: its path and message codecs. */
export interface EtcdMethod<Request, Response> {
  readonly path: string
  readonly encode: (request: Request) => Buffer
  /** @throws MalformedMessage */
  readonly decode: (bytes: Buffer) => Response
}

const method = <Request, Response>(
  name: string,
  write: MessageEncoder<Request>,
  read: MessageDecoder<Response>,
): EtcdMethod<Request, Response> => ({
  path: `/etcdserverpb.${name}`,
  encode: request => encodeMessage(write, request),
  decode: bytes => decodeMessage(read, bytes),
})

/** The methods of etcd's gRPC API that muster calls. */
export const methods = {
  range: method('KV/Range', to.writeRange, from.readRange),
  txn: method('KV/Txn', to.writeTxn, from.readTxn),
  compact: method('KV/Compact', to.writeCompaction, from.readEmpty),
  watch: method('Watch/Watch', to.writeWatch, from.readWatch),
  leaseGrant: method('Lease/LeaseGrant', to.writeLeaseGrant, from.readLeaseGrant),
  leaseRevoke: method('Lease/LeaseRevoke', to.writeId, from.readLeaseRevoke),
  leaseKeepAlive: method('Lease/LeaseKeepAlive', to.writeId, from.readKeepAlive),
  memberAdd: method('Cluster/MemberAdd', to.writeMemberAdd, from.readMemberAdd),
  memberRemove: method('Cluster/MemberRemove', to.writeId, from.readEmpty),
  memberUpdate: method('Cluster/MemberUpdate', to.writeMemberUpdate, from.readEmpty),
  memberList: method('Cluster/MemberList', to.writeMemberList, from.readMemberList),
  memberPromote: method('Cluster/MemberPromote', to.writeId, from.readEmpty),
  alarm: method('Maintenance/Alarm', to.writeAlarm, from.readAlarm),
  status: method('Maintenance/Status', to.writeEmpty, from.readStatus),
  defragment: method('Maintenance/Defragment', to.writeEmpty, from.readEmpty),
  moveLeader: method('Maintenance/MoveLeader', to.writeMoveLeader, from.readEmpty),
  authenticate: method('Auth/Authenticate', to.writeAuthenticate, from.readAuthenticate),
}

import * as decoders from './read-messages.js'
import * as encoders from './write-messages.js'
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
  range: method('KV/Range', encoders.writeRange, decoders.readRange),
  txn: method('KV/Txn', encoders.writeTxn, decoders.readTxn),
  compact: method('KV/Compact', encoders.writeCompaction, decoders.readEmpty),
  watch: method('Watch/Watch', encoders.writeWatch, decoders.readWatch),
  leaseGrant: method('Lease/LeaseGrant', encoders.writeLeaseGrant, decoders.readLeaseGrant),
  leaseRevoke: method('Lease/LeaseRevoke', encoders.writeId, decoders.readLeaseRevoke),
  leaseKeepAlive: method('Lease/LeaseKeepAlive', encoders.writeId, decoders.readKeepAlive),
  memberAdd: method('Cluster/MemberAdd', encoders.writeMemberAdd, decoders.readMemberAdd),
  memberRemove: method('Cluster/MemberRemove', encoders.writeId, decoders.readEmpty),
  memberUpdate: method('Cluster/MemberUpdate', encoders.writeMemberUpdate, decoders.readEmpty),
  memberList: method('Cluster/MemberList', encoders.writeMemberList, decoders.readMemberList),
  memberPromote: method('Cluster/MemberPromote', encoders.writeId, decoders.readEmpty),
  alarm: method('Maintenance/Alarm', encoders.writeAlarm, decoders.readAlarm),
  status: method('Maintenance/Status', encoders.writeEmpty, decoders.readStatus),
  defragment: method('Maintenance/Defragment', encoders.writeEmpty, decoders.readEmpty),
  moveLeader: method('Maintenance/MoveLeader', encoders.writeMoveLeader, decoders.readEmpty),
  authenticate: method('Auth/Authenticate', encoders.writeAuthenticate, decoders.readAuthenticate),
}

import type { MessageType } from '../../../../lib/data/protobuf-schema.js'
import * as messages from './etcd-messages.js'

/** An etcd API method: its path and message codecs. */
export interface EtcdMethod<Request, Response> {
  readonly path: string
  readonly encode: (request: Request) => Buffer
  /** @throws MalformedMessage */
  readonly decode: (bytes: Buffer) => Response
}

const method = <Request, Response>(
  name: string,
  request: MessageType<Request>,
  response: MessageType<Response>,
): EtcdMethod<Request, Response> => ({ path: `/etcdserverpb.${name}`, encode: request.encode, decode: response.decode })

/** The methods of etcd's gRPC API that muster calls. */
export const methods = {
  range: method('KV/Range', messages.rangeRequest, messages.rangeResponse),
  txn: method('KV/Txn', messages.txnRequest, messages.txnResponse),
  compact: method('KV/Compact', messages.compactionRequest, messages.empty),
  watch: method('Watch/Watch', messages.watchRequest, messages.watchResponse),
  leaseGrant: method('Lease/LeaseGrant', messages.leaseGrantRequest, messages.leaseGrantResponse),
  leaseRevoke: method('Lease/LeaseRevoke', messages.leaseId, messages.leaseRevokeResponse),
  leaseKeepAlive: method('Lease/LeaseKeepAlive', messages.leaseId, messages.keepAliveResponse),
  memberAdd: method('Cluster/MemberAdd', messages.memberAddRequest, messages.memberAddResponse),
  memberRemove: method('Cluster/MemberRemove', messages.memberId, messages.empty),
  memberUpdate: method('Cluster/MemberUpdate', messages.memberUpdateRequest, messages.empty),
  memberList: method('Cluster/MemberList', messages.memberListRequest, messages.memberListResponse),
  memberPromote: method('Cluster/MemberPromote', messages.memberId, messages.empty),
  alarm: method('Maintenance/Alarm', messages.alarmRequest, messages.alarmResponse),
  status: method('Maintenance/Status', messages.empty, messages.statusResponse),
  defragment: method('Maintenance/Defragment', messages.empty, messages.empty),
  hashKv: method('Maintenance/HashKV', messages.hashRequest, messages.hashResponse),
  moveLeader: method('Maintenance/MoveLeader', messages.moveLeaderRequest, messages.empty),
  authenticate: method('Auth/Authenticate', messages.authenticateRequest, messages.authenticateResponse),
}

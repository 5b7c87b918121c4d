import {
  bool,
  bytes,
  int64,
  integer,
  message,
  optional,
  recursive,
  repeated,
  string,
  uint64,
  type FieldType,
  type MessageType,
  type ValueOf,
} from '../../../../lib/data/protobuf-schema.js'

/*
 * The fields that muster uses of the messages in etcd's `rpc.proto` and `kv.proto`. 64-bit integers are numbers in KV
 * messages, and decimal strings in lease, member and maintenance messages.
 */

/** Also for responses whose content is not needed. */
export const empty = message({})

/** The store's state when the request was applied; part of every response. */
const header = message({ revision: [3, integer], raftTerm: [4, integer] })

export const rangeRequest = message({
  key: [1, bytes],
  rangeEnd: [2, optional(bytes)],
  limit: [3, optional(integer)],
  /** 0 means the latest. */
  revision: [4, optional(integer)],
  /** Serve from the member's local state without consulting the others. */
  serializable: [7, optional(bool)],
  countOnly: [9, optional(bool)],
})

const keyValue = message({
  key: [1, bytes],
  createRevision: [2, integer],
  modRevision: [3, integer],
  version: [4, integer],
  value: [5, bytes],
})

export const rangeResponse = message({
  header: [1, header],
  kvs: [2, repeated(keyValue)],
  more: [3, bool],
  /** The number of keys in the range, regardless of the limit. */
  count: [4, integer],
})

export const compareResult = { equal: 0, greater: 1, less: 2, notEqual: 3 } as const
export const compareTarget = { version: 0, create: 1, mod: 2 } as const

const compare = message({
  result: [1, integer],
  target: [2, integer],
  key: [3, bytes],
  version: [4, optional(integer)],
  createRevision: [5, optional(integer)],
  modRevision: [6, optional(integer)],
  rangeEnd: [64, optional(bytes)],
})

const anyBytes: FieldType<Uint8Array> = bytes

const requestOp = message({
  requestRange: [1, optional(rangeRequest)],
  requestPut: [2, optional(message({ key: [1, bytes], value: [2, anyBytes], lease: [3, optional(int64)] }))],
  requestDeleteRange: [3, optional(message({ key: [1, bytes], rangeEnd: [2, optional(bytes)] }))],
  requestTxn: [4, recursive<TxnRequest>(() => txnRequest)],
})

/** The compiler cannot infer a type that contains itself. */
export interface TxnRequest {
  readonly compare: readonly Compare[]
  readonly success: readonly RequestOp[]
  readonly failure?: readonly RequestOp[] | undefined
}

export const txnRequest: MessageType<TxnRequest> = message({
  compare: [1, repeated(compare)],
  success: [2, repeated(requestOp)],
  failure: [3, optional(repeated(requestOp))],
})

const responseOp = message({
  responseRange: [1, optional(rangeResponse)],
  responseTxn: [4, optional(message({ succeeded: [2, bool] }))],
})

export const txnResponse = message({ header: [1, header], succeeded: [2, bool], responses: [3, repeated(responseOp)] })

export const compactionRequest = message({
  revision: [1, integer],
  /** Respond only after the compacted entries are removed from disk. */
  physical: [2, bool],
})

const watchCreateRequest = message({
  key: [1, bytes],
  rangeEnd: [2, bytes],
  startRevision: [3, integer],
  progressNotify: [4, bool],
  fragment: [8, bool],
})

export const watchRequest = message({
  createRequest: [1, optional(watchCreateRequest)],
  progressRequest: [3, optional(empty)],
})

export const eventType = { put: 0, delete: 1 } as const

/** `type` is one of {@link eventType}. */
const watchEvent = message({ type: [1, integer], kv: [2, keyValue] })

export const watchResponse = message({
  header: [1, header],
  /** -1 marks the response to a progress request, which applies to the whole stream. */
  watchId: [2, integer],
  created: [3, bool],
  canceled: [4, bool],
  compactRevision: [5, integer],
  cancelReason: [6, string],
  /** More events of the same revision follow. */
  fragment: [7, bool],
  events: [11, repeated(watchEvent)],
})

/** TTLs are whole seconds. */
export const leaseGrantRequest = message({ TTL: [1, integer] })
export const leaseGrantResponse = message({ ID: [2, int64] })
export const leaseId = message({ ID: [1, int64] })
export const leaseRevokeResponse = message({ header: [1, header] })
/** A `TTL` of '0' means that the lease has expired or was revoked. */
export const keepAliveResponse = message({ ID: [2, int64], TTL: [3, int64] })

const member = message({ ID: [1, uint64], name: [2, string], peerURLs: [3, repeated(string)], isLearner: [5, bool] })

export const memberId = message({ ID: [1, uint64] })
export const memberAddRequest = message({ peerURLs: [1, repeated(string)], isLearner: [2, bool] })
export const memberAddResponse = message({ member: [2, member], members: [3, repeated(member)] })
export const memberUpdateRequest = message({ ID: [1, uint64], peerURLs: [2, repeated(string)] })
export const memberListRequest = message({ linearizable: [1, bool] })
export const memberListResponse = message({ members: [2, repeated(member)] })

export const alarmAction = { get: 0, deactivate: 2 } as const
export const alarmKind = { noSpace: 1 } as const

export const alarmRequest = message({ action: [1, integer], memberID: [2, uint64], alarm: [3, integer] })
export const alarmResponse = message({ alarms: [2, repeated(message({ memberID: [1, uint64], alarm: [2, integer] }))] })

export const statusResponse = message({
  header: [1, message({ clusterId: [1, uint64], memberId: [2, uint64], revision: [3, int64] })],
  version: [2, string],
  dbSize: [3, int64],
  leader: [4, uint64],
  raftIndex: [5, uint64],
  raftTerm: [6, uint64],
  raftAppliedIndex: [7, uint64],
  /** Such as `memberID:1 alarm:NOSPACE `. */
  errors: [8, repeated(string)],
  dbSizeInUse: [9, int64],
  isLearner: [10, bool],
})

/** The revision 0 means the latest. */
export const hashRequest = message({ revision: [1, integer] })

export const hashResponse = message({
  /** Has the member's latest revision, whichever revision it has hashed. */
  header: [1, header],
  hash: [2, integer],
  /** -1 before the first compaction. */
  compactRevision: [3, integer],
})

export const moveLeaderRequest = message({ targetID: [1, uint64] })
export const authenticateRequest = message({ name: [1, string], password: [2, string] })
export const authenticateResponse = message({ token: [2, string] })

export type Compare = ValueOf<typeof compare>
export type EtcdKeyValue = ValueOf<typeof keyValue>
export type KeepAliveRequest = ValueOf<typeof leaseId>
export type KeepAliveResponse = ValueOf<typeof keepAliveResponse>
export type MemberMessage = ValueOf<typeof member>
export type RangeRequest = ValueOf<typeof rangeRequest>
export type RangeResponse = ValueOf<typeof rangeResponse>
export type RequestOp = ValueOf<typeof requestOp>
export type TxnResponse = ValueOf<typeof txnResponse>
export type WatchEvent = ValueOf<typeof watchEvent>
export type WatchRequest = ValueOf<typeof watchRequest>
export type WatchResponse = ValueOf<typeof watchResponse>

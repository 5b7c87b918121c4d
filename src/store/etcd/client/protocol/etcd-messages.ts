// The etcdserverpb messages that muster uses. 64-bit integers are numbers in KV messages and decimal strings in lease,
// member and maintenance messages. Omitted request fields get protobuf defaults; responses have all fields.

export type Empty = Readonly<Record<string, never>>

/** The store's state when the request was applied; part of every response. */
export interface ResponseHeader {
  readonly revision: number
  readonly raftTerm: number
}

/** A response header with IDs, in which integers are strings. */
export interface HeaderWithIds {
  readonly clusterId: string
  readonly memberId: string
  readonly revision: string
}

export interface RangeRequest {
  readonly key: Buffer
  readonly rangeEnd?: Buffer
  readonly limit?: number
  /** 0 means the latest. */
  readonly revision?: number
  readonly keysOnly?: boolean
  readonly countOnly?: boolean
  /** Serve from the member's local state without consulting the others. */
  readonly serializable?: boolean
}

export interface EtcdKeyValue {
  readonly key: Buffer
  readonly value: Buffer
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
}

export interface RangeResponse {
  readonly header: ResponseHeader
  readonly kvs: readonly EtcdKeyValue[]
  readonly more: boolean
  /** The number of keys in the range, regardless of the limit. */
  readonly count: number
}

export interface PutRequest {
  readonly key: Buffer
  readonly value: Uint8Array
  readonly lease?: string
}

export interface DeleteRangeRequest {
  readonly key: Buffer
  readonly rangeEnd?: Buffer
}

export interface RequestOp {
  readonly requestRange?: RangeRequest
  readonly requestPut?: PutRequest
  readonly requestDeleteRange?: DeleteRangeRequest
  readonly requestTxn?: TxnRequest
}

export const compareResult = { equal: 0, greater: 1, less: 2, notEqual: 3 } as const
export const compareTarget = { version: 0, create: 1, mod: 2 } as const

export interface Compare {
  readonly result: number
  readonly target: number
  readonly key: Buffer
  readonly rangeEnd?: Buffer
  readonly version?: number
  readonly createRevision?: number
  readonly modRevision?: number
}

export interface TxnRequest {
  readonly compare: readonly Compare[]
  readonly success: readonly RequestOp[]
  readonly failure?: readonly RequestOp[]
}

export interface TxnResponse {
  readonly header: ResponseHeader
  readonly succeeded: boolean
  readonly responses: readonly ResponseOp[]
}

export interface ResponseOp {
  readonly responseRange?: RangeResponse
  readonly responseTxn?: { readonly succeeded: boolean }
}

export interface WatchRequest {
  readonly createRequest?: {
    readonly key: Buffer
    readonly rangeEnd: Buffer
    readonly startRevision: number
    readonly progressNotify: boolean
    readonly fragment: boolean
  }
  readonly progressRequest?: Empty
}

export interface CompactionRequest {
  readonly revision: number
  /** Respond only after the compacted entries are removed from disk. */
  readonly physical: boolean
}

export const eventType = { put: 0, delete: 1 } as const

/** `type` is one of {@link eventType}. */
export interface WatchEvent {
  readonly type: number
  readonly kv: EtcdKeyValue
}

export interface WatchResponse {
  readonly header: ResponseHeader
  /** -1 marks the response to a progress request, which applies to the whole stream. */
  readonly watchId: number
  readonly created: boolean
  readonly canceled: boolean
  readonly compactRevision: number
  readonly cancelReason: string
  /** More events of the same revision follow. */
  readonly fragment: boolean
  readonly events: readonly WatchEvent[]
}

/** TTLs are whole seconds. */
export interface LeaseGrantRequest {
  readonly TTL: number
}
export interface LeaseGrantResponse {
  readonly ID: string
}
export interface LeaseRevokeRequest {
  readonly ID: string
}
export interface LeaseRevokeResponse {
  readonly header: ResponseHeader
}
export interface KeepAliveRequest {
  readonly ID: string
}
/** A `TTL` of '0' means that the lease has expired or was revoked. */
export interface KeepAliveResponse {
  readonly ID: string
  readonly TTL: string
}

export interface MemberMessage {
  readonly ID: string
  readonly name: string
  readonly peerURLs: readonly string[]
  readonly isLearner: boolean
}

export interface MemberAddRequest {
  readonly peerURLs: readonly string[]
  readonly isLearner: boolean
}
export interface MemberAddResponse {
  readonly member: MemberMessage
  readonly members: readonly MemberMessage[]
}
export interface MemberIdRequest {
  readonly ID: string
}
export interface MemberUpdateRequest {
  readonly ID: string
  readonly peerURLs: readonly string[]
}
export interface MemberListRequest {
  readonly linearizable: boolean
}
export interface MemberListResponse {
  readonly members: readonly MemberMessage[]
}

export const alarmAction = { get: 0, deactivate: 2 } as const

export const alarmKind = { noSpace: 1 } as const

export interface AlarmRequest {
  readonly action: number
  readonly memberID: string
  readonly alarm: number
}
export interface AlarmResponse {
  readonly alarms: readonly { readonly memberID: string; readonly alarm: number }[]
}

export interface StatusResponse {
  readonly header: HeaderWithIds
  readonly version: string
  readonly dbSize: string
  readonly dbSizeInUse: string
  readonly leader: string
  readonly raftIndex: string
  readonly raftTerm: string
  readonly raftAppliedIndex: string
  /** Such as `memberID:1 alarm:NOSPACE `. */
  readonly errors: readonly string[]
  readonly isLearner: boolean
}

export interface MoveLeaderRequest {
  readonly targetID: string
}

export interface AuthenticateRequest {
  readonly name: string
  readonly password: string
}
export interface AuthenticateResponse {
  readonly token: string
}

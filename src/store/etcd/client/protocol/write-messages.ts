import type {
  AlarmRequest,
  AuthenticateRequest,
  CompactionRequest,
  Compare,
  DeleteRangeRequest,
  Empty,
  KeepAliveRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  MemberAddRequest,
  MemberIdRequest,
  MemberListRequest,
  MemberUpdateRequest,
  MoveLeaderRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  WatchRequest,
} from './etcd-messages.js'
import { ProtobufWriter } from '../../../../lib/data/protobuf.js'

// Protobuf encoders for the requests of etcd's gRPC API. Field numbers are from etcd's `rpc.proto`. The writer fills
// its buffer backward, so fields are written in reverse order. Its `alternative` writes a oneof field, even if 0.

/** Writes the fields of a request. */
export type MessageEncoder<Request> = (writer: ProtobufWriter, request: Request) => void

export function encodeMessage<Request>(write: MessageEncoder<Request>, request: Request): Buffer {
  const writer = new ProtobufWriter()
  write(writer, request)
  return writer.finish()
}

export const writeEmpty: MessageEncoder<Empty> = () => undefined

export const writeRange: MessageEncoder<RangeRequest> = (writer, request) => {
  writer.flag(9, request.countOnly)
  writer.flag(8, request.keysOnly)
  writer.flag(7, request.serializable)
  writer.integer(4, request.revision)
  writer.integer(3, request.limit)
  writer.bytes(2, request.rangeEnd)
  writer.bytes(1, request.key)
}

const writePut: MessageEncoder<PutRequest> = (writer, { key, value, lease }) => {
  writer.id(3, lease)
  writer.bytes(2, value)
  writer.bytes(1, key)
}

const writeDeleteRange: MessageEncoder<DeleteRangeRequest> = (writer, { key, rangeEnd }) => {
  writer.bytes(2, rangeEnd)
  writer.bytes(1, key)
}

const writeCompare: MessageEncoder<Compare> = (writer, compare) => {
  writer.bytes(64, compare.rangeEnd)
  writer.alternative(6, compare.modRevision)
  writer.alternative(5, compare.createRevision)
  writer.alternative(4, compare.version)
  writer.bytes(3, compare.key)
  writer.integer(2, compare.target)
  writer.integer(1, compare.result)
}

const writeRequestOp: MessageEncoder<RequestOp> = (writer, operation) => {
  writer.message(4, operation.requestTxn, writeTxn)
  writer.message(3, operation.requestDeleteRange, writeDeleteRange)
  writer.message(2, operation.requestPut, writePut)
  writer.message(1, operation.requestRange, writeRange)
}

// A function declaration, since operations and transactions contain each other.
export function writeTxn(writer: ProtobufWriter, { compare, success, failure = [] }: TxnRequest): void {
  writer.messages(3, failure, writeRequestOp)
  writer.messages(2, success, writeRequestOp)
  writer.messages(1, compare, writeCompare)
}

export const writeCompaction: MessageEncoder<CompactionRequest> = (writer, { revision, physical }) => {
  writer.flag(2, physical)
  writer.integer(1, revision)
}

const writeWatchCreate: MessageEncoder<NonNullable<WatchRequest['createRequest']>> = (writer, request) => {
  writer.flag(8, request.fragment)
  writer.flag(4, request.progressNotify)
  writer.integer(3, request.startRevision)
  writer.bytes(2, request.rangeEnd)
  writer.bytes(1, request.key)
}

export const writeWatch: MessageEncoder<WatchRequest> = (writer, { createRequest, progressRequest }) => {
  writer.message(3, progressRequest, writeEmpty)
  writer.message(1, createRequest, writeWatchCreate)
}

export const writeLeaseGrant: MessageEncoder<LeaseGrantRequest> = (writer, { TTL }) => {
  writer.integer(1, TTL)
}

/** For requests that contain only a lease or member ID. */
export const writeId: MessageEncoder<LeaseRevokeRequest | KeepAliveRequest | MemberIdRequest> = (writer, { ID }) => {
  writer.id(1, ID)
}

export const writeMemberAdd: MessageEncoder<MemberAddRequest> = (writer, { peerURLs, isLearner }) => {
  writer.flag(2, isLearner)
  writer.texts(1, peerURLs)
}

export const writeMemberUpdate: MessageEncoder<MemberUpdateRequest> = (writer, { ID, peerURLs }) => {
  writer.texts(2, peerURLs)
  writer.id(1, ID)
}

export const writeMemberList: MessageEncoder<MemberListRequest> = (writer, { linearizable }) => {
  writer.flag(1, linearizable)
}

export const writeAlarm: MessageEncoder<AlarmRequest> = (writer, { action, memberID, alarm }) => {
  writer.integer(3, alarm)
  writer.id(2, memberID)
  writer.integer(1, action)
}

export const writeMoveLeader: MessageEncoder<MoveLeaderRequest> = (writer, { targetID }) => {
  writer.id(1, targetID)
}

export const writeAuthenticate: MessageEncoder<AuthenticateRequest> = (writer, { name, password }) => {
  writer.text(2, password)
  writer.text(1, name)
}

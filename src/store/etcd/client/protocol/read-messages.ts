import type {
  AlarmResponse,
  AuthenticateResponse,
  Empty,
  ResponseHeader,
  KeepAliveResponse,
  EtcdKeyValue,
  LeaseGrantResponse,
  LeaseRevokeResponse,
  MemberMessage,
  MemberAddResponse,
  MemberListResponse,
  HeaderWithIds,
  RangeResponse,
  ResponseOp,
  StatusResponse,
  TxnResponse,
  WatchEvent,
  WatchResponse,
} from './etcd-messages.js'
import { ProtobufReader } from '../../../../lib/data/protobuf.js'

/*
 * Protobuf decoders for the responses of etcd's gRPC API. Field numbers are from etcd's `rpc.proto` and `kv.proto`.
 * The reader's `id` and `signedId` return any 64-bit integer, not only an ID, as a decimal string.
 */

/** Reads all fields of a response. */
export type MessageDecoder<Response> = (reader: ProtobufReader) => Response

/**
 * Decodes a response. Its keys and values are views into `bytes`.
 * @throws MalformedMessage
 */
export const decodeMessage = <Response>(read: MessageDecoder<Response>, bytes: Buffer): Response =>
  read(new ProtobufReader(bytes))

/**
 * A protobuf tag combines the field number with the wire type. `varint3` below is the tag of field 3 as a varint, and
 * `bytes1` that of field 1 as length-delimited bytes.
 */
const varintTag = (field: number): number => field * 8
const bytesTag = (field: number): number => field * 8 + 2

const varint1 = varintTag(1)
const varint2 = varintTag(2)
const varint3 = varintTag(3)
const varint4 = varintTag(4)
const varint5 = varintTag(5)
const varint6 = varintTag(6)
const varint7 = varintTag(7)
const varint9 = varintTag(9)
const varint10 = varintTag(10)
const bytes1 = bytesTag(1)
const bytes2 = bytesTag(2)
const bytes3 = bytesTag(3)
const bytes4 = bytesTag(4)
const bytes5 = bytesTag(5)
const bytes6 = bytesTag(6)
const bytes8 = bytesTag(8)
const bytes11 = bytesTag(11)

const defaultHeader: ResponseHeader = { revision: 0, raftTerm: 0 }
const defaultHeaderWithIds: HeaderWithIds = { clusterId: '0', memberId: '0', revision: '0' }
const emptyBytes = Buffer.alloc(0)
const defaultKeyValue: EtcdKeyValue = {
  key: emptyBytes,
  value: emptyBytes,
  createRevision: 0,
  modRevision: 0,
  version: 0,
}
const defaultMember: MemberMessage = { ID: '0', name: '', peerURLs: [], isLearner: false }

/** For responses whose content is not needed. */
export const readEmpty: MessageDecoder<Empty> = () => ({})

export const readHeader: MessageDecoder<ResponseHeader> = reader => {
  let revision = 0
  let raftTerm = 0
  while (reader.more) {
    const tag = reader.tag()
    if (tag === varint3) revision = reader.integer()
    else if (tag === varint4) raftTerm = reader.integer()
    else reader.skip(tag)
  }
  return { revision, raftTerm }
}

const readHeaderWithIds: MessageDecoder<HeaderWithIds> = reader => {
  let { clusterId, memberId, revision } = defaultHeaderWithIds
  while (reader.more) {
    const tag = reader.tag()
    if (tag === varint1) clusterId = reader.id()
    else if (tag === varint2) memberId = reader.id()
    else if (tag === varint3) revision = reader.signedId()
    else reader.skip(tag)
  }
  return { clusterId, memberId, revision }
}

const readKeyValue: MessageDecoder<EtcdKeyValue> = reader => {
  let { key, value, createRevision, modRevision, version } = defaultKeyValue
  while (reader.more) {
    const tag = reader.tag()
    if (tag === bytes1) key = reader.bytes()
    else if (tag === varint2) createRevision = reader.integer()
    else if (tag === varint3) modRevision = reader.integer()
    else if (tag === varint4) version = reader.integer()
    else if (tag === bytes5) value = reader.bytes()
    else reader.skip(tag)
  }
  return { key, value, createRevision, modRevision, version }
}

export const readRange: MessageDecoder<RangeResponse> = reader => {
  let header = defaultHeader
  let more = false
  let count = 0
  const kvs: EtcdKeyValue[] = []
  while (reader.more) {
    const tag = reader.tag()
    if (tag === bytes1) header = reader.message(readHeader)
    else if (tag === bytes2) kvs.push(reader.message(readKeyValue))
    else if (tag === varint3) more = reader.flag()
    else if (tag === varint4) count = reader.integer()
    else reader.skip(tag)
  }
  return { header, kvs, more, count }
}

/** Reads only whether a nested transaction's conditions held. */
const readInnerTxn: MessageDecoder<{ readonly succeeded: boolean }> = reader => {
  let succeeded = false
  while (reader.more) {
    const tag = reader.tag()
    if (tag === varint2) succeeded = reader.flag()
    else reader.skip(tag)
  }
  return { succeeded }
}

const readResponseOp: MessageDecoder<ResponseOp> = reader => {
  let response: ResponseOp = {}
  while (reader.more) {
    const tag = reader.tag()
    if (tag === bytes1) response = { responseRange: reader.message(readRange) }
    else if (tag === bytes4) response = { responseTxn: reader.message(readInnerTxn) }
    else reader.skip(tag)
  }
  return response
}

export const readTxn: MessageDecoder<TxnResponse> = reader => {
  let header = defaultHeader
  let succeeded = false
  const responses: ResponseOp[] = []
  while (reader.more) {
    const tag = reader.tag()
    if (tag === bytes1) header = reader.message(readHeader)
    else if (tag === varint2) succeeded = reader.flag()
    else if (tag === bytes3) responses.push(reader.message(readResponseOp))
    else reader.skip(tag)
  }
  return { header, succeeded, responses }
}

const readEvent: MessageDecoder<WatchEvent> = reader => {
  let type = 0
  let kv = defaultKeyValue
  while (reader.more) {
    const tag = reader.tag()
    if (tag === varint1) type = reader.integer()
    else if (tag === bytes2) kv = reader.message(readKeyValue)
    else reader.skip(tag)
  }
  return { type, kv }
}

export const readWatch: MessageDecoder<WatchResponse> = reader => {
  let header = defaultHeader
  let watchId = 0
  let compactRevision = 0
  let cancelReason = ''
  let created = false
  let canceled = false
  let fragment = false
  const events: WatchEvent[] = []
  while (reader.more) {
    const tag = reader.tag()
    if (tag === bytes1) header = reader.message(readHeader)
    else if (tag === varint2) watchId = reader.integer()
    else if (tag === varint3) created = reader.flag()
    else if (tag === varint4) canceled = reader.flag()
    else if (tag === varint5) compactRevision = reader.integer()
    else if (tag === bytes6) cancelReason = reader.text()
    else if (tag === varint7) fragment = reader.flag()
    else if (tag === bytes11) events.push(reader.message(readEvent))
    else reader.skip(tag)
  }
  return { header, watchId, created, canceled, compactRevision, cancelReason, fragment, events }
}

export const readLeaseGrant: MessageDecoder<LeaseGrantResponse> = reader => {
  let ID = '0'
  while (reader.more) {
    const tag = reader.tag()
    if (tag === varint2) ID = reader.signedId()
    else reader.skip(tag)
  }
  return { ID }
}

export const readLeaseRevoke: MessageDecoder<LeaseRevokeResponse> = reader => {
  let header = defaultHeader
  while (reader.more) {
    const tag = reader.tag()
    if (tag === bytes1) header = reader.message(readHeader)
    else reader.skip(tag)
  }
  return { header }
}

export const readKeepAlive: MessageDecoder<KeepAliveResponse> = reader => {
  let ID = '0'
  let TTL = '0'
  while (reader.more) {
    const tag = reader.tag()
    if (tag === varint2) ID = reader.signedId()
    else if (tag === varint3) TTL = reader.signedId()
    else reader.skip(tag)
  }
  return { ID, TTL }
}

const readMember: MessageDecoder<MemberMessage> = reader => {
  let { ID, name, isLearner } = defaultMember
  const peerURLs: string[] = []
  while (reader.more) {
    const tag = reader.tag()
    if (tag === varint1) ID = reader.id()
    else if (tag === bytes2) name = reader.text()
    else if (tag === bytes3) peerURLs.push(reader.text())
    else if (tag === varint5) isLearner = reader.flag()
    else reader.skip(tag)
  }
  return { ID, name, peerURLs, isLearner }
}

export const readMemberAdd: MessageDecoder<MemberAddResponse> = reader => {
  let member = defaultMember
  const members: MemberMessage[] = []
  while (reader.more) {
    const tag = reader.tag()
    if (tag === bytes2) member = reader.message(readMember)
    else if (tag === bytes3) members.push(reader.message(readMember))
    else reader.skip(tag)
  }
  return { member, members }
}

export const readMemberList: MessageDecoder<MemberListResponse> = reader => {
  const members: MemberMessage[] = []
  while (reader.more) {
    const tag = reader.tag()
    if (tag === bytes2) members.push(reader.message(readMember))
    else reader.skip(tag)
  }
  return { members }
}

const readAlarmMember: MessageDecoder<AlarmResponse['alarms'][number]> = reader => {
  let memberID = '0'
  let alarm = 0
  while (reader.more) {
    const tag = reader.tag()
    if (tag === varint1) memberID = reader.id()
    else if (tag === varint2) alarm = reader.integer()
    else reader.skip(tag)
  }
  return { memberID, alarm }
}

export const readAlarm: MessageDecoder<AlarmResponse> = reader => {
  const alarms: AlarmResponse['alarms'][number][] = []
  while (reader.more) {
    const tag = reader.tag()
    if (tag === bytes2) alarms.push(reader.message(readAlarmMember))
    else reader.skip(tag)
  }
  return { alarms }
}

export const readStatus: MessageDecoder<StatusResponse> = reader => {
  let header = defaultHeaderWithIds
  let version = ''
  let dbSize = '0'
  let dbSizeInUse = '0'
  let leader = '0'
  let raftIndex = '0'
  let raftTerm = '0'
  let raftAppliedIndex = '0'
  let isLearner = false
  const errors: string[] = []
  while (reader.more) {
    const tag = reader.tag()
    if (tag === bytes1) header = reader.message(readHeaderWithIds)
    else if (tag === bytes2) version = reader.text()
    else if (tag === varint3) dbSize = reader.signedId()
    else if (tag === varint4) leader = reader.id()
    else if (tag === varint5) raftIndex = reader.id()
    else if (tag === varint6) raftTerm = reader.id()
    else if (tag === varint7) raftAppliedIndex = reader.id()
    else if (tag === bytes8) errors.push(reader.text())
    else if (tag === varint9) dbSizeInUse = reader.signedId()
    else if (tag === varint10) isLearner = reader.flag()
    else reader.skip(tag)
  }
  return { header, version, dbSize, dbSizeInUse, leader, raftIndex, raftTerm, raftAppliedIndex, errors, isLearner }
}

export const readAuthenticate: MessageDecoder<AuthenticateResponse> = reader => {
  let token = ''
  while (reader.more) {
    const tag = reader.tag()
    if (tag === bytes2) token = reader.text()
    else reader.skip(tag)
  }
  return { token }
}

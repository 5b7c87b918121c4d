import { encodeMessage, recordSize, uncompressedSize, type Message } from './encode.js'
import { headerFlag, headerSize, optSize, plainUdpSize, recordType } from './protocol.js'
import type { DnsQuery } from './query.js'
import { isAddressRecord, type AnswerSet, type DnsRecord, type RecordUnit } from '../records/records.js'

/** Limits of a packet, which depend on the transport and on the size the client accepts. */
export interface PacketLimits {
  readonly answers: number
  readonly bytes: number
  /** Whether to measure the uncompressed size, since some clients without EDNS unpack into 512 bytes. */
  readonly uncompressed: boolean
  /** Whether TC is ever set. */
  readonly mayMark: boolean
  /** Whether to set TC when records are dropped only because of the `answers` limit. */
  readonly marksFewerAnswers: boolean
  /** Hard size limit, which applies even to the one answer that is otherwise always included. */
  readonly maxBytes: number
}

/** Settings that control how answers are truncated and encoded. */
export interface TruncationSettings {
  readonly udpAnswerLimit: number
  /** Maximum size of a UDP answer in bytes, regardless of what the client advertises. */
  readonly udpAnswerSize: number
  /**
   * Whether to set TC on a truncated answer. By default it is set over UDP if answers did not fit, or if
   * `udpAnswerLimit` dropped SRV records, but not if that limit only dropped addresses, because HAProxy treats TC as a
   * failure. True sets it in all of these cases and over TCP, false in none.
   */
  readonly enableTruncate: boolean | undefined
  readonly disableCompression: boolean
  readonly recursionAvailable: boolean
}

/** Upper bound on `udp_answer_limit` for UDP clients without EDNS. */
const maxPlainUdpAnswers = 8
/** Consul keeps this many bytes of a packet free. */
const reservedBytes = 7
/** The largest payload of a UDP packet over IPv4. */
const maxUdpSize = 65_507
/** 64 KiB less a header and the terminating byte, as Consul counts. */
const maxTcpSize = 65_523

export function limitsFor(query: DnsQuery, transport: 'udp' | 'tcp', settings: TruncationSettings): PacketLimits {
  const isSrv = query.type === recordType.SRV
  if (transport === 'tcp') {
    // More records never fit: an SRV record takes at least 1/1024 of the maximum size, an A record 1/4096.
    return {
      answers: isSrv ? 1024 : 4096,
      bytes: maxTcpSize,
      uncompressed: false,
      // The client has nothing to retry with, and resolvers turn such an answer into SERVFAIL.
      mayMark: settings.enableTruncate === true,
      marksFewerAnswers: true,
      maxBytes: maxTcpSize,
    }
  }
  const mayMark = settings.enableTruncate !== false
  const maxBytes = Math.min(settings.udpAnswerSize, maxUdpSize)
  const size = udpSizeOf(query, settings.udpAnswerSize)
  if (size > plainUdpSize) {
    return {
      answers: Number.POSITIVE_INFINITY,
      bytes: size - reservedBytes,
      uncompressed: false,
      mayMark,
      marksFewerAnswers: true,
      maxBytes,
    }
  }
  const answers = Math.min(maxPlainUdpAnswers, Math.max(0, settings.udpAnswerLimit))
  return {
    answers,
    bytes: plainUdpSize - reservedBytes,
    uncompressed: true,
    mayMark,
    marksFewerAnswers: isSrv || settings.enableTruncate === true,
    maxBytes,
  }
}

/**
 * Returns an upper bound on the instances in one answer. Each takes at least the size of an A record with a compressed
 * name.
 */
export const maxAnswersOf = ({ answers, bytes }: PacketLimits): number => Math.min(answers, Math.ceil(bytes / 16))

/**
 * Returns the maximum UDP answer size for a query: the client's advertised size, at least 512 and at most
 * `udp_answer_size`.
 */
export const udpSizeOf = (query: DnsQuery, udpAnswerSize: number): number =>
  Math.min(Math.max(plainUdpSize, query.edns?.udpSize ?? 0), udpAnswerSize, maxUdpSize)

/**
 * Encodes an answer set in `order` (indexes of its units), truncated to fit. Drops the authority section first, then
 * metadata TXT records, then answers from the end along with their additional records. One answer is always included,
 * even if too large for the client, unless it exceeds the hard limit. TC is set if an answer or its address did not
 * fit, so that the client retries over TCP (see {@link TruncationSettings}), but not for dropped TXT records (RFC 2181,
 * 9).
 */
export function writeAnswer(
  set: AnswerSet,
  order: readonly number[],
  query: DnsQuery,
  clientLimits: PacketLimits,
  settings: TruncationSettings,
  subnet?: Uint8Array,
): Buffer {
  const limits = set.isCounted ? clientLimits : { ...clientLimits, answers: Number.POSITIVE_INFINITY }
  const units = choose(set, order, limits.answers)
  const all: DnsRecord[] = []
  // Plain loops here and below for speed: an answer may have thousands of records and is rebuilt for each order.
  for (const unit of units) for (const record of unit.answers) all.push(record)
  const base: Message = {
    query,
    rcode: set.rcode,
    authoritative: set.authoritative,
    truncated: false,
    recursionAvailable: settings.recursionAvailable,
    answers: all,
    authority: set.authority,
    additional: [],
    subnet,
  }
  const compress = !settings.disableCompression
  const tooMany = all.length > limits.answers
  const marked = limits.mayMark && (limits.marksFewerAnswers || isCutShort(all, limits.answers))
  const counted = tooMany
    ? truncateTo(base, units, limits.answers, set, marked)
    : { ...base, additional: additionalOf(units, all.length, set, true) }
  const packet = encodeIfFits(counted, limits, compress)
  if (packet !== undefined) return packet
  // A negative answer needs its SOA record, so drop the authority section only if there are answers.
  const withoutAuthoritySection: Message = { ...base, authority: all.length === 0 ? base.authority : [] }
  return maxThatFits(withoutAuthoritySection, units, set, limits, settings)
}

/** Whether the first `count` records are aliases whose addresses would be cut off. */
const isCutShort = (records: readonly DnsRecord[], count: number): boolean =>
  count > 0 && records.some(isAddressRecord) && !records.slice(0, count).some(isAddressRecord)

/** Encodes as many answers as fit, with their additional records. */
function maxThatFits(
  withoutAuthoritySection: Message,
  units: readonly RecordUnit[],
  set: AnswerSet,
  limits: PacketLimits,
  settings: TruncationSettings,
): Buffer {
  const compress = !settings.disableCompression
  let count = estimate(withoutAuthoritySection, units, limits)
  for (;;) {
    const message = truncateTo(
      withoutAuthoritySection,
      units,
      count,
      set,
      limits.mayMark && count < withoutAuthoritySection.answers.length,
    )
    const packet = encodeIfFits(message, limits, compress)
    if (packet !== undefined) return packet
    if (count <= 1) {
      const truncated = message.truncated || (limits.mayMark && message.additional.length > 0)
      const minimal = encodeMessage({ ...message, truncated, additional: [] }, compress)
      return minimal.length <= limits.maxBytes
        ? minimal
        : encodeMessage({ ...message, truncated: limits.mayMark, answers: [], additional: [] }, compress)
    }
    count = fewer(
      count,
      limits.uncompressed ? uncompressedSize(message) : encodeMessage(message, compress).length,
      limits,
    )
  }
}

/** Whether an encoded answer has TC set. */
export const isTruncated = (packet: Buffer): boolean => (packet.readUInt16BE(2) & headerFlag.truncated) !== 0

/**
 * Selects an answer's units in order, without duplicate keys. Stops at the set's limit, or once there are more than
 * `maxAnswers`.
 */
function choose(set: AnswerSet, order: readonly number[], maxAnswers: number): RecordUnit[] {
  const chosen: RecordUnit[] = []
  const seen = set.distinct ? undefined : new Set<string>()
  const limit = set.oneOf ? 1 : set.limit
  const priorityAt = (at: number): number => set.units[at]?.priority ?? 0
  for (const at of set.ranked ? order.toSorted((a, b) => priorityAt(a) - priorityAt(b)) : order) {
    const unit = set.units[at]
    if (unit === undefined || seen?.has(unit.key) === true) continue
    seen?.add(unit.key)
    chosen.push(unit)
    if (chosen.length === limit || chosen.length > maxAnswers) break
  }
  return chosen
}

/** Returns the encoded message if it fits. With a single answer, only the encoded size counts. */
function encodeIfFits(message: Message, limits: PacketLimits, compress: boolean): Buffer | undefined {
  if (limits.uncompressed && message.answers.length > 1 && uncompressedSize(message) > limits.bytes) return undefined
  // Skip the encoding when even the lower bound of the size is too large.
  if (minSize(message.answers) + minSize(message.additional) > limits.bytes) return undefined
  const packet = encodeMessage(message, compress)
  return packet.length > limits.bytes ? undefined : packet
}

const minSize = (records: readonly DnsRecord[]): number => {
  let bytes = headerSize
  for (const record of records) bytes += minRecord(record)
  return bytes
}

/** Returns the message with only its first `count` answers. */
function truncateTo(
  message: Message,
  units: readonly RecordUnit[],
  count: number,
  set: AnswerSet,
  truncated: boolean,
): Message {
  return {
    ...message,
    truncated,
    answers: message.answers.slice(0, count),
    additional: additionalOf(units, count, set, false),
  }
}

/** Returns the deduplicated additional records of the first `count` answers. A truncated answer omits TXT records. */
function additionalOf(units: readonly RecordUnit[], count: number, set: AnswerSet, isComplete: boolean): DnsRecord[] {
  const records = new Set<DnsRecord>()
  let answers = 0
  for (const unit of units) {
    if (answers >= count && !isComplete) break
    answers += unit.answers.length
    for (const record of unit.additional) if (isComplete || record.type !== 'TXT') records.add(record)
  }
  for (const record of set.additional) if (isComplete || record.type !== 'TXT') records.add(record)
  return [...records]
}

/** Returns an upper bound on the answers that fit, assuming the minimum size for each record. */
function estimate(message: Message, units: readonly RecordUnit[], limits: PacketLimits): number {
  const sizeOf = limits.uncompressed ? recordSize : minRecord
  let bytes = headerSize + message.query.question.length + (message.query.edns === undefined ? 0 : optSize)
  let count = 0
  const seen = new Set<DnsRecord>()
  for (const unit of units) {
    for (const record of unit.answers) bytes += sizeOf(record)
    for (const record of unit.additional) {
      if (!isAddressRecord(record) || seen.has(record)) continue
      seen.add(record)
      bytes += sizeOf(record)
    }
    if (bytes > limits.bytes) break
    count += unit.answers.length
  }
  return Math.max(1, Math.min(count, message.answers.length, limits.answers))
}

/** Returns the minimum size of a record in bytes, with all names compressed where allowed. */
function minRecord(record: DnsRecord): number {
  switch (record.type) {
    case 'A':
    case 'AAAA':
      return 12 + record.address.length
    case 'SRV':
      return 20 + record.target.length
    default:
      return 13
  }
}

/** Returns the next answer count to try after an oversized packet: scaled down in proportion, and always smaller. */
const fewer = (count: number, size: number, limits: PacketLimits): number =>
  Math.max(
    1,
    Math.min(
      count - 1,
      size > limits.bytes && !limits.uncompressed ? Math.ceil((count * limits.bytes) / size) : count - 1,
    ),
  )

import { clientSubnetOption, headerSize, opcodeMask, headerFlag, recordType } from './protocol.js'

/** A client's EDNS parameters: UDP payload size, version, DO bit and client subnet option. */
export interface Edns {
  readonly udpSize: number
  readonly version: number
  readonly dnssecOk: boolean
  /** The option's content: family, source prefix length, scope, address bytes. */
  readonly subnet: Uint8Array | undefined
}

/** A parsed query, including the parts that the answer must echo. */
export interface DnsQuery {
  readonly id: number
  /** The header's second word. */
  readonly flags: number
  /** Labels in their original case. */
  readonly labels: readonly string[]
  /** Packet offsets of the question name and its suffixes, for name compression. */
  readonly offsets: ReadonlyMap<string, number>
  readonly type: number
  readonly class: number
  /** The raw question section, echoed in the answer. */
  readonly question: Buffer
  readonly edns: Edns | undefined
}

/**
 * Offsets of a query's parts, for an answer cache lookup without parsing. Reused across packets. `questionEnd` is the
 * end of the question; `optEnd` is the end of the OPT record's fixed part, or of the question if there is none. Bytes 2
 * to `optEnd` determine the answer, together with the client subnet at `subnetStart` to `subnetEnd`.
 */
export interface Layout {
  questionEnd: number
  optEnd: number
  optStart: number
  subnetStart: number
  subnetEnd: number
  /** Whether the query has the common form: one question, followed by at most an OPT record. */
  isSimple: boolean
}

export const newLayout = (): Layout => ({
  questionEnd: 0,
  optEnd: 0,
  optStart: 0,
  subnetStart: 0,
  subnetEnd: 0,
  isSimple: false,
})

/**
 * Fills in the layout of a query. Returns false unless the packet holds exactly one well-formed question. Trailing
 * bytes are ignored.
 */
export function scanQuery(packet: Buffer, layout: Layout): boolean {
  if (packet.length < headerSize + 5 || packet[4] !== 0 || packet[5] !== 1) return false
  const nameEnd = endOfName(packet, headerSize, false)
  if (nameEnd < 0 || nameEnd + 4 > packet.length) return false
  layout.questionEnd = nameEnd + 4
  layout.optEnd = layout.questionEnd
  layout.optStart = 0
  layout.subnetStart = layout.subnetEnd = 0
  const before = packet.readUInt16BE(6) + packet.readUInt16BE(8)
  const additional = packet.readUInt16BE(10)
  layout.isSimple = before === 0 && additional <= 1
  let at = layout.questionEnd
  // Besides the question, a query has at most an IXFR's SOA record, an OPT record and a signature.
  if (before > 1 || additional > 2) return false
  for (let left = before + additional; left > 0; left--) {
    at = skipRecord(packet, at, left <= additional, layout)
    if (at < 0) return false
  }
  return true
}

/**
 * Returns the offset after the record at `at`, or -1. Records an OPT record in `layout`; a second one makes the packet
 * malformed (RFC 6891).
 */
function skipRecord(packet: Buffer, at: number, additional: boolean, layout: Layout): number {
  const nameEnd = endOfName(packet, at, true)
  if (nameEnd < 0 || nameEnd + 10 > packet.length) return -1
  const end = nameEnd + 10 + packet.readUInt16BE(nameEnd + 8)
  if (end > packet.length) return -1
  if (!additional || packet.readUInt16BE(nameEnd) !== recordType.OPT) {
    layout.isSimple = false
    return end
  }
  if (layout.optStart !== 0 || packet[at] !== 0) return -1
  layout.optStart = at
  layout.optEnd = at + 9
  return findSubnet(packet, nameEnd + 10, end, layout) ? end : -1
}

function findSubnet(packet: Buffer, start: number, end: number, layout: Layout): boolean {
  let at = start
  while (at + 4 <= end) {
    const next = at + 4 + packet.readUInt16BE(at + 2)
    if (next > end) return false
    if (packet.readUInt16BE(at) === clientSubnetOption && next - at >= 8) {
      layout.subnetStart = at + 4
      layout.subnetEnd = next
    }
    at = next
  }
  return at === end
}

/**
 * Returns the offset after the name at `start`, or -1 if it overruns the packet or exceeds 255 bytes. If `pointers` is
 * set, a compression pointer ends the name.
 */
export function endOfName(packet: Buffer, start: number, pointers: boolean): number {
  let at = start
  const limit = Math.min(packet.length, start + 255)
  while (at < limit) {
    const length = packet[at] ?? 0
    if (length === 0) return at + 1
    if (length > 63) return pointers && length >= 0xc0 && at + 2 <= packet.length ? at + 2 : -1
    at += length + 1
  }
  return -1
}

/** Parses a scanned query. The result does not reference the packet's memory, so the packet can be reused. */
export function readQuery(packet: Buffer, layout: Layout): DnsQuery {
  const labels: string[] = []
  const starts: number[] = []
  for (let at = headerSize; packet[at] !== 0; at += (packet[at] ?? 0) + 1) {
    labels.push(packet.toString('latin1', at + 1, at + 1 + (packet[at] ?? 0)))
    starts.push(at)
  }
  return {
    id: packet.readUInt16BE(0),
    flags: packet.readUInt16BE(2),
    labels,
    offsets: new Map(starts.map((start, at) => [labels.slice(at).join('.'), start])),
    type: packet.readUInt16BE(layout.questionEnd - 4),
    class: packet.readUInt16BE(layout.questionEnd - 2),
    question: Buffer.from(packet.subarray(headerSize, layout.questionEnd)),
    edns:
      layout.optStart === 0
        ? undefined
        : {
            udpSize: packet.readUInt16BE(layout.optStart + 3),
            version: packet[layout.optStart + 6] ?? 0,
            dnssecOk: ((packet[layout.optStart + 7] ?? 0) & 0x80) !== 0,
            subnet:
              layout.subnetEnd === 0
                ? undefined
                : Uint8Array.from(packet.subarray(layout.subnetStart, layout.subnetEnd)),
          },
  }
}

/**
 * Whether a packet has a complete header without the response bit. Other packets get no answer, to prevent loops
 * between servers.
 */
export const isQuery = (packet: Buffer): boolean => packet.length >= headerSize && ((packet[2] ?? 0) & 0x80) === 0

/**
 * Whether the opcode is a standard query. Answering a NOTIFY or UPDATE as one would tell the sender that it succeeded.
 */
export const isStandardQuery = (flags: number): boolean => (flags & opcodeMask) === 0

/** Returns the flags that an answer copies from its query: opcode, RD and CD. */
export const echoedFlags = (flags: number): number =>
  flags & (opcodeMask | headerFlag.recursionDesired | headerFlag.checkingDisabled)

import { headerSize, recordType } from '../wire/protocol.js'
import { endOfName } from '../wire/query.js'

/** Returns the zone serial for a time in epoch milliseconds. As in Consul, it is the Unix time in seconds. */
export const serialOf = (now: number): number => Math.floor(now / 1000)

/** Returns the offset of the first SOA record's serial in a single-question answer, or undefined if there is none. */
export function serialAt(packet: Buffer): number | undefined {
  let at = endOfName(packet, headerSize, false) + 4
  for (let left = packet.readUInt16BE(6) + packet.readUInt16BE(8); left > 0; left--) {
    const nameEnd = endOfName(packet, at, true)
    at = nameEnd + 10 + packet.readUInt16BE(nameEnd + 8)
    // The serial is followed by refresh, retry, expire and minimum.
    if (packet.readUInt16BE(nameEnd) === recordType.SOA) return at - 20
  }
  return undefined
}

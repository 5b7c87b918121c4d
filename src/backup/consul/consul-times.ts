/** Seconds from Go's zero time (year 1) to the Unix epoch. */
const goEpoch = 62_135_596_800n

/**
 * Decodes a snapshot time to epoch milliseconds, from Go's binary format (version, seconds, nanoseconds, zone) or a
 * MessagePack timestamp. Returns undefined if there is no time.
 */
export function consulTime(value: unknown): number | undefined {
  if (!Buffer.isBuffer(value)) return undefined
  const [form] = value
  if ((form === 1 || form === 2) && value.length >= 13)
    return inMilliseconds(value.readBigInt64BE(1) - goEpoch, value.readInt32BE(9))
  if (form !== timestamp) return undefined
  switch (value.length) {
    case 5:
      return inMilliseconds(BigInt(value.readUInt32BE(1)), 0)
    case 9: {
      const both = value.readBigUInt64BE(1)
      return inMilliseconds(both & 0x3_ffff_ffffn, Number(both >> 34n))
    }
    case 13:
      return inMilliseconds(value.readBigInt64BE(5), value.readUInt32BE(1))
    default:
      return undefined
  }
}

/** The MessagePack timestamp extension type, -1. */
const timestamp = 0xff

/** Returns undefined for Go's zero time. */
const inMilliseconds = (seconds: bigint, nanoseconds: number): number | undefined =>
  seconds === -goEpoch ? undefined : Number(seconds) * 1000 + Math.floor(nanoseconds / 1e6)

import type { StoreEntry } from '../../store/index.js'
import { asBuffer, unreadable } from '../fields.js'

/*
 * A stored KV value is a header byte, the flags (8 bytes, big-endian) unless they are 0, and the raw value. The header
 * indicates whether flags follow and whether the entry is mirrored from Consul.
 */
const withFlags = 0x01
const mirrored = 0x02

export interface KvContent {
  readonly flags: bigint
  readonly value: Buffer
}

/** Encodes into a new buffer, so that request buffers are not retained. */
export function encodeKv(
  { flags, value }: { readonly flags: bigint; readonly value: Uint8Array },
  isMirrored = false,
): Buffer {
  const at = flags === 0n ? 1 : 9
  const bytes = Buffer.allocUnsafe(at + value.length)
  bytes[0] = (flags === 0n ? 0 : withFlags) | (isMirrored ? mirrored : 0)
  if (flags !== 0n) bytes.writeBigUInt64BE(flags, 1)
  bytes.set(value, at)
  return bytes
}

/** Decodes bytes that passed {@link assertKv}. The value shares their memory. */
export function decodeKv(stored: Buffer): KvContent {
  return ((stored[0] ?? 0) & withFlags) === 0
    ? { flags: 0n, value: stored.subarray(1) }
    : { flags: stored.readBigUInt64BE(1), value: stored.subarray(9) }
}

export const isMirrored = (stored: Buffer): boolean => ((stored[0] ?? 0) & mirrored) !== 0

/**
 * Validates and returns the stored bytes of a KV entry.
 * @throws MusterError CATALOG_UNREADABLE
 */
export function assertKv({ key, value }: StoreEntry): Buffer {
  const stored = asBuffer(value)
  const form = stored[0] ?? 0xff
  const known = form <= (withFlags | mirrored) && ((form & withFlags) === 0 || stored.length >= 9)
  if (!known) throw unreadable(key, 'is not a KV entry of a known format', undefined)
  return stored
}

import { createHash } from 'node:crypto'

/** Matches every UUID in a text, for `replace` and `match`. */
export const uuidPattern = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/gi

const form = new RegExp(`^${uuidPattern.source}$`, 'i')

/** Whether a string is a UUID in canonical form, in either case. */
export const isUuid = (text: string): boolean => form.test(text)

/** Formats the first 32 digits of a hex string as a UUID. */
export const uuidOf = (hex: string): string =>
  [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20, 32)].join('-')

/** Returns the same UUID for the same string, on every machine and in every release. */
export const derivedUuid = (text: string): string => uuidOf(createHash('sha256').update(text).digest('hex'))

import { compareText } from '../lib/text/text-order.js'

const unpairedSurrogate = /\p{Surrogate}/u

/** Whether a string round-trips through UTF-8, which a lone surrogate does not. */
export const isEncodable = (text: string): boolean => !unpairedSurrogate.test(text)

/** A valid key is non-empty, encodable and does not start with NUL, which is reserved for internal keys. */
export const isKey = (text: string): boolean => text !== '' && !text.startsWith('\0') && isEncodable(text)

/** Whether a key is in [from, to). An empty `to` is unbounded. */
export const isWithin = (key: string, from: string, to: string): boolean =>
  compareText(key, from) >= 0 && (to === '' || compareText(key, to) < 0)

import { compareText } from '../lib/text/text-order.js'

/*
 * The rules for store keys and key ranges. Keys sort in UTF-8 byte order, as in etcd.
 */

const unpairedSurrogate = /\p{Surrogate}/u

/** Whether a string round-trips through UTF-8, which a lone surrogate does not. */
export const isEncodable = (text: string): boolean => !unpairedSurrogate.test(text)

/**
 * Whether a string may be used as a store key: it is not empty, is encodable as UTF-8, and does not start with NUL. The
 * etcd store reserves keys that start with NUL for its own bookkeeping.
 */
export const isValidKey = (text: string): boolean => text !== '' && !text.startsWith('\0') && isEncodable(text)

/** Whether a key is in [from, to). An empty `to` is unbounded. */
export const isKeyInRange = (key: string, from: string, to: string): boolean =>
  compareText(key, from) >= 0 && (to === '' || compareText(key, to) < 0)

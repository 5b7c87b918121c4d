/** A string diff: `text` goes between the first `start` and the last `end` characters of the previous string. */
export interface ChangedPart {
  readonly start: number
  readonly end: number
  readonly text: string
}

/**
 * Returns the difference between two strings as one replaced range, which is small if one entry of a long list changed.
 * Offsets are UTF-16 code units, as in JavaScript and Java.
 */
export function changedPart(before: string, after: string): ChangedPart {
  const shorter = Math.min(before.length, after.length)
  let start = 0
  while (start < shorter && before.charCodeAt(start) === after.charCodeAt(start)) start++
  let end = 0
  while (
    end < shorter - start
    && before.charCodeAt(before.length - 1 - end) === after.charCodeAt(after.length - 1 - end)
  )
    end++
  // Do not split a surrogate pair.
  if (isLowSurrogate(after.charCodeAt(start)) || isLowSurrogate(before.charCodeAt(start))) start--
  if (end > 0 && isLowSurrogate(after.charCodeAt(after.length - end))) end--
  return { start, end, text: after.slice(start, after.length - end) }
}

const isLowSurrogate = (unit: number): boolean => unit >= 0xdc00 && unit <= 0xdfff

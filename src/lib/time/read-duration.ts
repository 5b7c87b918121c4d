import { formatDuration, parseDuration } from './duration.js'

interface ParsedDuration {
  readonly value: number | undefined
  readonly normal: string
}

/**
 * Parse cache, because thousands of definitions share a few durations. Bounded, since the strings can come from HTTP
 * requests.
 */
const cache = new Map<string, ParsedDuration>()
const cacheLimit = 256
const lengthLimit = 32

/** Returns a duration in milliseconds, or undefined if the string is missing, empty or invalid. */
export const durationOf = (text: string | undefined): number | undefined =>
  text === undefined || text === '' ? undefined : read(text).value

/** Normalizes a duration to Go's format. Invalid strings are returned unchanged. */
export const normalDuration = (text: string): string => read(text).normal

function read(text: string): ParsedDuration {
  const before = cache.get(text)
  if (before !== undefined) return before
  const value = parseDuration(text)
  const result = { value, normal: value === undefined ? text : formatDuration(value) }
  if (text.length <= lengthLimit) {
    if (cache.size >= cacheLimit) cache.clear()
    cache.set(text, result)
  }
  return result
}

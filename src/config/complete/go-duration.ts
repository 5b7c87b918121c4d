import { formatDuration, milliseconds } from '../../lib/time/duration.js'

/** Formats nanoseconds, the unit of JSON numbers in the HTTP API, as a Go duration. */
export const durationText = (nanoseconds: number): string => formatDuration(milliseconds(nanoseconds / 1e6))

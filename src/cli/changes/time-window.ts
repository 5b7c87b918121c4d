import { MusterError } from '../../lib/errors.js'
import { formatDuration, hours, parseDuration } from '../../lib/time/duration.js'
import { isCalendarDate, parseAge, parseInstant } from '../../lib/time/parse-time.js'
import { dateOf, localTime } from './local-time.js'

export interface TimeWindow {
  readonly since: string | undefined
  readonly until: string | undefined
}

/** A value of `-since` or `-until`. Times are Unix milliseconds. */
type TimeValue =
  | { readonly kind: 'age'; readonly at: number; readonly parameter: string }
  | { readonly kind: 'instant'; readonly at: number }
  | { readonly kind: 'day'; readonly at: number; readonly isNamed: boolean }
  /** `on` returns that time of day on the day of another time. */
  | { readonly kind: 'clock'; readonly on: (day: number) => number }

/** A time of day in `-until` may be this far ahead and still mean today. */
const soonMs = hours(1)
/** Two times of day that would make a longer window across midnight are probably swapped. */
const maxOvernightMs = { past: hours(23), ongoing: hours(12) }

/**
 * Converts `-since` and `-until` into parameters that every release accepts. An age stays one, so that the clock of the
 * servers applies.
 * @throws MusterError USAGE
 */
export function timeWindow(flags: TimeWindow, now: number): TimeWindow {
  const since = flags.since === undefined ? undefined : parseValue('since', flags.since, now)
  const until = flags.until === undefined ? undefined : parseValue('until', flags.until, now)
  const latestStart = until?.kind === 'instant' ? Math.min(until.at, now) : now
  const start = since === undefined ? -Infinity : since.kind === 'clock' ? lastBefore(since.on, latestStart) : since.at
  const exactEnd = until === undefined ? Infinity : endOf(until, since, start, now)
  // The same minute twice means that minute.
  const end = exactEnd === start && /(?:^|[T ])\d?\d:\d\d$/.test(flags.until ?? '') ? start + 59_999 : exactEnd
  const iso = (time: number): string => new Date(time).toISOString()
  if (end < start) {
    const [from, to] = [start, end].map(time => localTime(iso(time), new Date(now)))
    throw new MusterError('USAGE', `-until (${to}) is before -since (${from})`, {
      hint: 'swap the two values, or give both a date',
    })
  }
  const parameter = (value: TimeValue, time: number): string => (value.kind === 'age' ? value.parameter : iso(time))
  return { since: since && parameter(since, start), until: until && parameter(until, end) }
}

function endOf(until: TimeValue, since: TimeValue | undefined, start: number, now: number): number {
  if (until.kind === 'day') return until.isNamed || start >= until.at ? addDays(until.at, 1) - 1 : until.at
  if (until.kind !== 'clock') return until.at
  const sameDay = until.on(start > 0 ? start : now)
  if (since?.kind !== 'clock' && since?.kind !== 'instant') {
    const last = lastBefore(until.on, now + soonMs)
    return last < start ? sameDay : last
  }
  const previous = lastBefore(until.on, start - 1)
  const following = [-1, 0, 1, 2].map(days => until.on(addDays(start, days))).find(time => time >= start) ?? previous
  const maxMs = following <= now + soonMs ? maxOvernightMs.past : maxOvernightMs.ongoing
  return following === sameDay || following - start <= maxMs ? following : previous
}

const addDays = (time: number, days: number): number => new Date(time).setDate(new Date(time).getDate() + days)

/** The last occurrence of a time of day. In another zone, its date may differ from the local date. */
const lastBefore = (on: (day: number) => number, limit: number): number =>
  [1, 0, -1].map(days => on(addDays(limit, days))).find(time => time <= limit) ?? on(addDays(limit, -2))

function parseValue(flag: string, text: string, now: number): TimeValue {
  const age = parseAge(text.replace(/^now$/i, '0s').replace(/ ago$/, ''))
  if (age !== undefined)
    return { kind: 'age', at: now - age, parameter: parseDuration(text) === undefined ? formatDuration(age) : text }
  const instant = parseInstant(text)
  if (instant !== undefined) return { kind: 'instant', at: instant }
  const [isValid, day, clock, zone] =
    /^(?=.)(?:(\d{4}-\d\d-\d\d|today|yesterday)(?:[t ]|$))?(?:(\d?\d:\d\d(?::\d\d(?:\.\d+)?)?) ?([zu+-].*)?)?$/.exec(
      text.toLowerCase(),
    ) ?? []
  const timeOn = (date: string): number => {
    const local = `${date}T${(clock ?? '0:00').replace(/^\d:/, '0$&')}`
    return zone === undefined ? Date.parse(local) : (parseInstant(local + zone) ?? Number.NaN)
  }
  const isNamed = day === 'today' || day === 'yesterday'
  const date = day === undefined || isNamed ? dateOf(new Date(addDays(now, day === 'yesterday' ? -1 : 0))) : day
  const hint = 'e.g. 90m, 7d, 03:12, today, "2026-01-31 03:12" or "2026-01-31 03:12 +0100"'
  if (!isCalendarDate(date))
    throw new MusterError('USAGE', `-${flag} has a date that does not exist: ${date}`, { hint })
  const at = timeOn(date)
  if (isValid === undefined || Number.isNaN(at))
    throw new MusterError('USAGE', `-${flag} is neither an age nor a time: ${JSON.stringify(text)}`, { hint })
  if (day === undefined) return { kind: 'clock', on: time => timeOn(dateOf(new Date(time))) }
  return clock === undefined ? { kind: 'day', at, isNamed } : { kind: 'instant', at }
}

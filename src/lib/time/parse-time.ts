import { hours, milliseconds, parseDuration, type Duration } from './duration.js'

/** Parses a duration that is not negative and may start with days, such as `90m`, `7d` or `1d12h`. */
export function parseAge(text: string): Duration | undefined {
  const [, days, rest = text] = /^(\d{1,4}(?:\.\d+)?)d(.*)$/.exec(text) ?? []
  const age = days !== undefined && rest === '' ? 0 : parseDuration(rest)
  return age === undefined || age < 0 ? undefined : milliseconds(hours(24 * Number(days ?? 0)) + age)
}

/** Whether a date such as `2026-02-30` exists. `Date` would turn that one into March 2. */
export function isCalendarDate(date: string): boolean {
  const time = new Date(`${date}T00:00Z`)
  return !Number.isNaN(time.getTime()) && time.toISOString().startsWith(date)
}

/** Parses a date and time with a zone, or Unix time in seconds or milliseconds. Returns Unix milliseconds. */
export function parseInstant(text: string): number | undefined {
  const [, seconds, ms] = /^@?(?:(\d{9,10}(?:\.\d+)?)|(\d{13}))$/.exec(text) ?? []
  if (seconds !== undefined || ms !== undefined) return Math.floor(Number(ms ?? Number(seconds) * 1000))
  const [, date = '', clock = '', zoneHours = '+00', zoneMinutes = '00'] =
    /^(\d{4}-\d\d-\d\d)[T ]([\d:.]+) ?(?:Z|UTC|([+-]\d\d)(?::?(\d\d))?)$/i.exec(text) ?? []
  const time = Date.parse(`${date}T${clock}${zoneHours}:${zoneMinutes}`)
  return Number.isNaN(time) || !isCalendarDate(date) ? undefined : time
}

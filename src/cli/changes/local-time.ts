import { MusterError } from '../../lib/errors.js'
import { parseDuration } from '../../lib/time/duration.js'

const twoDigits = (number: number): string => String(number).padStart(2, '0')

const dateOf = (time: Date): string =>
  `${time.getFullYear()}-${twoDigits(time.getMonth() + 1)}-${twoDigits(time.getDate())}`

/** Formats a time in the local time zone, with its date unless that is today's. */
export function localTime(timestamp: string, now: Date): string {
  const time = new Date(timestamp)
  const clock = [time.getHours(), time.getMinutes(), time.getSeconds()].map(twoDigits).join(':')
  return dateOf(time) === dateOf(now) ? clock : `${dateOf(time)} ${clock}`
}

/**
 * Converts the value of a flag for the API. A time without a zone is local, and one without a date is the last such.
 * @throws MusterError USAGE
 */
export function timeParameter(flag: string, text: string | undefined, now: Date): string | undefined {
  if (text === undefined || (parseDuration(text) ?? -1) >= 0) return text
  const [isValid, date, clock = '0:00', zone = ''] =
    /^(?=.)(?:(\d{4}-\d\d-\d\d)(?:[T ]|$))?(?:(\d?\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+-]\d\d:\d\d)?)?$/.exec(text) ?? []
  const time = new Date(`${date ?? dateOf(now)}T${clock.replace(/^\d:/, '0$&')}${zone}`)
  if (isValid === undefined || Number.isNaN(time.getTime()))
    throw new MusterError('USAGE', `-${flag} is neither an age nor a time: ${JSON.stringify(text)}`, {
      hint: 'e.g. 90m, 48h, 03:12 or "2026-01-31 03:12"',
    })
  if (date === undefined && time > now) time.setDate(time.getDate() - 1)
  return time.toISOString()
}

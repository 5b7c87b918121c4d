const twoDigits = (number: number): string => String(number).padStart(2, '0')

export const dateOf = (time: Date): string =>
  `${time.getFullYear()}-${twoDigits(time.getMonth() + 1)}-${twoDigits(time.getDate())}`

/** Formats a time in the local time zone, with its date unless that is today's. */
export function localTime(timestamp: string, now: Date): string {
  const time = new Date(timestamp)
  const clock = [time.getHours(), time.getMinutes(), time.getSeconds()].map(twoDigits).join(':')
  return dateOf(time) === dateOf(now) ? clock : `${dateOf(time)} ${clock}`
}

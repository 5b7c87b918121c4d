const element =
  /January|Jan(?![a-z])|Monday|Mon(?![a-z])|MST|_?2006|002|0[1-6]|15|__2|_2|[1-5]|PM|pm|[-Z]07(?::00:00|0000|:00|00)?|[.,](?:0+|9+)(?!\d)/g

const months = 'January February March April May June July August September October November December'.split(' ')
const weekdays = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ')

/** Formats a time in UTC with a Go layout such as `2006-01-02 15:04`. */
export function formatTime(time: Date, layout: string): string {
  const [year = '', month = '', day = '', hour = '', minute = '', second = '', millisecond = ''] = time
    .toISOString()
    .split(/\D/)
  const monthName = months[time.getUTCMonth()] ?? ''
  const weekday = weekdays[time.getUTCDay()] ?? ''
  const yearDay = String(Math.floor((time.getTime() - Date.UTC(Number(year), 0)) / 86_400_000) + 1)
  const twoDigits = [month, day, String(Number(hour) % 12 || 12).padStart(2, '0'), minute, second, year.slice(2)]
  const half = Number(hour) < 12 ? 'AM' : 'PM'
  const texts: Readonly<Record<string, string>> = {
    'January': monthName,
    'Jan': monthName.slice(0, 3),
    'Monday': weekday,
    'Mon': weekday.slice(0, 3),
    'MST': 'UTC',
    '2006': year,
    '_2006': `_${year}`,
    '15': hour,
    'PM': half,
    'pm': half.toLowerCase(),
    '002': yearDay.padStart(3, '0'),
    '__2': yearDay.padStart(3),
    '_2': day.replace(/^0/, ' '),
  }
  return layout.replace(element, found => {
    if (/^0?\d$/.test(found)) return (twoDigits[Number(found) - 1] ?? '').replace(found.length === 1 ? /^0/ : /^/, '')
    if (found.startsWith('Z')) return 'Z'
    if (found.startsWith('-')) return found.replace('-07', '+00')
    const fraction = found.charAt(0) + millisecond.padEnd(9, '0').slice(0, found.length - 1)
    return texts[found] ?? (found.endsWith('9') ? fraction.replace(/[.,]?0*$/, '') : fraction)
  })
}

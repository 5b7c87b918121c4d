import { withoutRequestSecrets } from '../../lib/text/request-secrets.js'
import type { CheckJson } from '../../model/api/catalog.js'
import { isMaintenanceCheck } from '../../model/catalog/health.js'

export const countsTowardsHealth = ({ Advisory, Withheld }: CheckJson): boolean =>
  Advisory !== true && Withheld !== true

export const isMaintenance = ({ CheckID }: Pick<CheckJson, 'CheckID'>): boolean => isMaintenanceCheck(CheckID)

/** Returns the reason for a maintenance marker, or the masked output for any other check. */
export function checkText(check: Pick<CheckJson, 'CheckID' | 'Notes' | 'Output' | 'Withheld'>): string {
  if (check.Withheld === true) return 'has not run yet, and counts from its first result'
  return isMaintenance(check) ? check.Notes : withoutRequestSecrets(check.Output)
}

const units = [
  ['d', 86_400],
  ['h', 3600],
  ['m', 60],
  ['s', 1],
] as const

/** Formats the time since `time` in its two largest units, such as `3d4h` or `12m5s`. Returns '-' if unknown. */
export function age(time: string | undefined, now: number): string {
  const seconds = time === undefined ? NaN : Math.max(0, Math.floor((now - Date.parse(time)) / 1000))
  if (Number.isNaN(seconds)) return '-'
  const first = units.findIndex(([, size]) => seconds >= size)
  if (first === -1) return '0s'
  const counts = units.map(([unit, size], i) => ({
    unit,
    count: Math.floor((i === 0 ? seconds : seconds % (units[i - 1]?.[1] ?? 1)) / size),
  }))
  return counts
    .slice(first, first + 2)
    .filter(({ count }, i) => i === 0 || count > 0)
    .map(({ unit, count }) => `${count}${unit}`)
    .join('')
}

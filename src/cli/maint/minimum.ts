import { MusterError } from '../../lib/errors.js'
import { count } from '../../lib/text/count.js'
import { sameName } from '../../lib/text/same-name.js'
import type { ServeCritical } from '../../model/catalog/serve-critical.js'
import { isHealthy, type HealthRow } from './health-row.js'
import { servedRows } from './last-resort.js'
import type { Target } from './target.js'

/** The value of `-min-healthy`. */
export interface Minimum {
  readonly value: number
  readonly isPercentage: boolean
}

type Drained = Omit<Target, 'client'>

/** @throws MusterError USAGE */
export function parseMinimum(text: string): Minimum {
  const [, digits, percent] = /^(\d{1,9})(%?)$/.exec(text) ?? []
  const minimum = { value: Number(digits), isPercentage: percent === '%' }
  if (digits === undefined || (minimum.isPercentage && minimum.value > 99))
    throw new MusterError('USAGE', `-min-healthy: ${JSON.stringify(text)} is no valid minimum`, {
      hint: 'write a number of instances, such as 2, or a whole percentage below 100, such as 50%',
    })
  return minimum
}

export const isDrained = ({ node, serviceId }: Drained, instanceNode: string, id: string): boolean =>
  sameName(instanceNode, node) && (serviceId ?? id) === id

/** Returns why a drain would leave a service below its minimum, or undefined if it would not. */
export function shortfall(
  name: string,
  rows: readonly HealthRow[],
  drained: Drained,
  { minimum, serveCritical }: { readonly minimum: Minimum; readonly serveCritical: ServeCritical },
): string | undefined {
  const { onlyPassing } = drained
  const isOwn = ({ Node, Service }: HealthRow): boolean => isDrained(drained, Node.Node, Service.ID)
  const own = rows.filter(isOwn)
  const others = rows.filter(row => !isOwn(row))
  const required = minimum.isPercentage ? Math.ceil((minimum.value * rows.length) / 100) : minimum.value
  const basis = minimum.isPercentage ? ` (${minimum.value}% of ${rows.length})` : ''
  const ifTooFew = (found: number, text: string): string | undefined =>
    found < required
      ? `the service ${JSON.stringify(name)} has ${text}, and the minimum is ${required}${basis}`
      : undefined

  // An instance of last resort never stands in for a healthy one.
  if (own.some(row => isHealthy(row, onlyPassing))) {
    const healthy = others.filter(row => isHealthy(row, onlyPassing)).length
    return ifTooFew(healthy, count(healthy, 'other healthy instance'))
  }
  const servedNow = servedRows(rows, serveCritical, onlyPassing)
  // Draining what DNS does not serve takes nothing away.
  if (!own.some(row => servedNow.has(row))) return undefined
  const remaining = servedRows(others, serveCritical, onlyPassing).size
  return ifTooFew(remaining, `${count(remaining, 'other instance')} that DNS would serve, even as a last resort`)
}

import { MusterError } from '../../lib/errors.js'
import { count } from '../../lib/text/count.js'
import { sameName } from '../../lib/text/same-name.js'
import type { Target } from './target.js'

/** The value of `-min-healthy`. */
export interface Minimum {
  readonly value: number
  readonly isPercentage: boolean
}

/** An entry of `/v1/health/service`. */
export interface HealthRow {
  readonly Node: { readonly Node: string }
  readonly Service: { readonly ID: string }
  readonly Checks: readonly { readonly Status: string }[]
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

export const isHealthy = ({ Checks }: Pick<HealthRow, 'Checks'>, onlyPassing: boolean): boolean =>
  Checks.every(({ Status }) => (onlyPassing ? Status === 'passing' : Status !== 'critical'))

export const isDrained = ({ node, serviceId }: Drained, instanceNode: string, id: string): boolean =>
  sameName(instanceNode, node) && (serviceId ?? id) === id

/** Returns why a drain would leave a service below its minimum, or undefined if it would not. */
export function shortfall(name: string, rows: readonly HealthRow[], drained: Drained, minimum: Minimum) {
  const healthy = rows.filter(row => isHealthy(row, drained.onlyPassing))
  const others = healthy.filter(({ Node, Service }) => !isDrained(drained, Node.Node, Service.ID)).length
  const required = minimum.isPercentage ? Math.ceil((minimum.value * rows.length) / 100) : minimum.value
  // Draining what is unhealthy anyway takes nothing away.
  if (others === healthy.length || others >= required) return undefined
  const basis = minimum.isPercentage ? ` (${minimum.value}% of ${rows.length})` : ''
  return `the service ${JSON.stringify(name)} has ${count(others, 'other healthy instance')}, and the minimum is ${required}${basis}`
}

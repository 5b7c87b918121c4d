import type { Output } from './register.js'

/** A `?stale` read, with its client, its server and the X-Consul-Index of the response. */
export interface StaleRead {
  readonly client: string
  readonly server: string
  readonly key: string
  readonly called: number
  readonly returned: number
  readonly index: number
  readonly output: Output
}

/**
 * Returns the violations among stale reads: the index must not decrease for one client on one server, and every value
 * must have been written. `written` has the values of all attempted writes, whatever their outcome.
 */
export function staleReadViolations(reads: readonly StaleRead[], written: ReadonlySet<string>): readonly string[] {
  const violations: string[] = []
  const newest = new Map<string, StaleRead>()
  for (const read of [...reads].sort((a, b) => a.returned - b.returned)) {
    const seen = 'read' in read.output ? read.output.read : undefined
    if (seen !== undefined && !written.has(seen.value))
      violations.push(`${read.client} saw ${seen.value} in ${read.key}, which nobody wrote`)
    const reader = `${read.client} ${read.server} ${read.key}`
    const before = newest.get(reader)
    // Only a read that started after the previous one returned must be at least as new.
    if (before !== undefined && before.returned <= read.called && read.index < before.index) {
      violations.push(
        `${read.client} received index ${before.index} and later ${read.index} for ${read.key} from ${read.server}`,
      )
    }
    if (before === undefined || read.index >= before.index) newest.set(reader, read)
  }
  return violations
}

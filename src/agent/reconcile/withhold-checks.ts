import type { CheckDefinition } from '../../config/index.js'
import type { InitialState } from '../checks/initial-states.js'
import { fileKind } from '../sources/files/kind.js'
import type { Difference } from './compare.js'

/**
 * Whether a change starts a check from a file that would be critical only because it has not run yet. A TTL check
 * cannot be made to run. Pure.
 * @param initial the initial states of the checks that start; see `initialStates`
 */
export function startsUnproven(
  { id, desired }: Difference<CheckDefinition>,
  initial: ReadonlyMap<string, InitialState | undefined>,
): boolean {
  if (desired?.origin.source !== fileKind || desired.definition.kind.type === 'ttl' || !initial.has(id)) return false
  const { status = desired.definition.status, reported = false } = initial.get(id) ?? {}
  return status === 'critical' && !reported
}

import type { CheckDefinition } from '../../config/index.js'
import type { InitialState } from '../checks/initial-states.js'
import type { LocalState } from '../local-state.js'
import { fileKind } from '../sources/files/kind.js'
import type { Difference } from './compare.js'

/** Whether two versions of a check decide about the same instances. */
export const coversSame = (before: CheckDefinition | undefined, after: CheckDefinition): boolean =>
  before?.serviceId === after.serviceId && before.advisory === after.advisory

/**
 * Whether a change makes a check from a file decide about traffic, although the check would be critical only because
 * it has not run yet. A TTL check cannot be made to run. Call it before the change is applied.
 * @param initial the initial states of the checks that start; see `initialStates`
 */
export function startsUnproven(
  { id, running, desired }: Difference<CheckDefinition>,
  initial: ReadonlyMap<string, InitialState | undefined>,
  local: Pick<LocalState, 'checks' | 'hasReported'>,
): boolean {
  if (desired?.origin.source !== fileKind) return false
  const { kind, advisory, status: declared } = desired.definition
  if (kind.type === 'ttl' || advisory === true) return false
  if (!initial.has(id)) {
    const isUnproven = local.checks().get(id)?.status === 'critical' && !local.hasReported(id)
    return isUnproven && !coversSame(running?.definition, desired.definition)
  }
  const { status = declared, reported = false } = initial.get(id) ?? {}
  return status === 'critical' && !reported
}

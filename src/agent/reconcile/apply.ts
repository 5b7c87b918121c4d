import type { CheckRunner } from '../../checks/index.js'
import type { CheckDefinition } from '../../config/index.js'
import type { CheckStates } from '../checks/check-states.js'
import type { InitialState } from '../checks/initial-states.js'
import type { LocalState } from '../local-state.js'
import { originText, type Entry } from '../sources/source.js'
import type { Difference, Differences } from './compare.js'

export interface ApplyDependencies {
  readonly local: LocalState
  readonly runner: CheckRunner
  readonly states: CheckStates
}

/**
 * Changes the local state, and starts and stops checks. It is synchronous, so no sync sees only a part of it.
 * @param registered the IDs of the checks that the request in progress has registered
 */
export function apply(
  { services, checks, markers }: Differences,
  deps: ApplyDependencies,
  registered: ReadonlySet<string> = new Set(),
): void {
  const { local, runner, states } = deps
  const initial = states.initialStates(checks, registered)
  const run = (difference: Difference<unknown>, change: () => void): void => {
    local.because(local.cause ?? causeOf(difference), change)
  }
  for (const difference of services) {
    const { desired } = difference
    if (desired !== undefined)
      run(difference, () => {
        local.putService(desired.definition, desired.origin)
      })
  }
  for (const { id, serviceId, desired } of markers) {
    if (desired === undefined) local.removeCheck(id)
    else local.mark(serviceId === '' ? undefined : serviceId, desired.reason, desired.since)
  }
  for (const difference of checks)
    run(difference, () => {
      const { id, desired } = difference
      if ((desired === undefined || initial.has(id)) && local.removeCheck(id)) runner.stop(id)
      if (desired !== undefined) putCheck(desired, initial.get(id), deps)
    })
  for (const difference of services)
    if (difference.desired === undefined)
      run(difference, () => {
        local.removeService(difference.id)
      })
}

function putCheck(
  { definition, origin }: Entry<CheckDefinition>,
  initial: InitialState | undefined,
  { local, runner, states }: ApplyDependencies,
): void {
  const check = local.putCheck(definition, origin, initial)
  if (check === undefined) return
  const { id, status, output } = check
  runner.start(definition, initial !== undefined || local.hasReported(id) ? { ...initial, status, output } : undefined)
  // A TTL check has a deadline only once it has started.
  states.save(id)
}

function causeOf({ running, desired }: Difference<unknown>): { readonly reason?: string } {
  if (desired?.origin.source.isDeclarative === true) return { reason: `from ${originText(desired.origin)}` }
  if (running?.origin.source.isDeclarative === true)
    return { reason: `no longer declared in ${originText(running.origin)}` }
  return {}
}

import type { CheckDefinition } from '../../config/index.js'
import type { CheckStates } from '../checks/check-states.js'
import type { InitialState } from '../checks/initial-states.js'
import type { HealthState } from '../health-state.js'
import type { LocalState } from '../local-state.js'
import { originText, type Entry } from '../sources/source.js'
import type { Difference, Differences } from './compare.js'
import { coversSame, startsUnproven } from './withhold-checks.js'
import type { CheckRunner } from '../../checks/index.js'

export interface ApplyDependencies {
  readonly local: LocalState
  readonly health: HealthState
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
  const { local, health, runner, states } = deps
  const initial = states.initialStates(checks, registered)
  const run = (difference: Difference<unknown>, change: () => void): void => {
    local.because(local.cause ?? causeOf(difference), change)
  }
  // The catalog may still have a service that has just returned, but it is a new instance.
  const isRunning = (id = ''): boolean => id === '' || local.services().has(id)
  const unproven = checks.filter(
    one => isRunning(one.desired?.definition.serviceId) && startsUnproven(one, initial, local),
  )
  for (const difference of services) {
    const { desired } = difference
    if (desired !== undefined)
      run(difference, () => {
        local.putService(desired.definition, desired.origin)
      })
  }
  const withheld = withhold(unproven, health)
  for (const { id, serviceId, desired } of markers) {
    if (desired === undefined) local.removeCheck(id)
    else local.mark(serviceId === '' ? undefined : serviceId, desired.reason, desired.since)
  }
  for (const difference of checks)
    run(difference, () => {
      const { id, running, desired } = difference
      const isReplaced = desired === undefined || initial.has(id)
      if (isReplaced && local.removeCheck(id)) runner.stop(id)
      if (desired !== undefined) putCheck(desired, initial.get(id), deps)
      if (!withheld.has(id) && (isReplaced || !coversSame(running?.definition, desired.definition))) health.release(id)
    })
  for (const difference of services)
    if (difference.desired === undefined)
      run(difference, () => {
        local.removeService(difference.id)
      })
}

/** Withholds the checks whose service or node is serving. Returns their IDs. */
function withhold(unproven: Differences['checks'], health: HealthState): ReadonlySet<string> {
  if (unproven.length === 0) return new Set()
  const isServing = health.servingTest()
  const selected = unproven.filter(({ desired }) => desired !== undefined && isServing(desired.definition.serviceId))
  for (const one of selected) if (one.desired !== undefined) health.withhold(one.desired.definition, causeOf(one))
  return new Set(selected.map(({ id }) => id))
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

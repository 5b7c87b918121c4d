// Finds the checks that the agent reports as problems.
import { isAdvisory, type LocalCheck } from '../api.js'
import type { LocalState } from '../local-state.js'
import type { Reconciler } from '../reconcile/reconciler.js'

/** Leaves out those that are critical only because they have not run yet. */
export const failingAdvisoryChecks = (local: LocalState): readonly LocalCheck[] =>
  [...local.checks().values()].filter(
    check => isAdvisory(check) && check.status !== 'passing' && (check.type === 'ttl' || local.hasReported(check.id)),
  )

/** The checks that run although nothing declares them under their IDs. Only a record of the API can cause that. */
export const retainedChecks = (agent: {
  readonly local: LocalState
  readonly reconciler: Reconciler
}): readonly LocalCheck[] =>
  [...new Set(agent.reconciler.servicesWithRecords())]
    .flatMap(serviceId => agent.local.checksOfService(serviceId))
    .filter(({ origin }) => (origin.inheritedFrom ?? origin.originalId) !== undefined)

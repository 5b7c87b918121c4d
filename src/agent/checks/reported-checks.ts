// Finds the checks that the agent reports as problems.
import { isAdvisory, isRetained, type LocalCheck } from '../api.js'
import type { LocalState } from '../local-state.js'

/** Leaves out those that are critical only because they have not run yet. */
export const failingAdvisoryChecks = (local: LocalState): readonly LocalCheck[] =>
  local
    .reportableChecks()
    .filter(
      check => isAdvisory(check) && check.status !== 'passing' && (check.type === 'ttl' || local.hasReported(check.id)),
    )

export const retainedChecks = (local: LocalState): readonly LocalCheck[] => local.reportableChecks().filter(isRetained)

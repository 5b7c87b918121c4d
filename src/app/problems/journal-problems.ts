import type { Persistence } from '../../agent/index.js'
import type { ProblemSource } from './problem-list.js'

/** The journal of API registrations had lost content when the agent started. */
export const lostRegistrationProblems =
  (persistence: Pick<Persistence, 'damagedJournal'>): ProblemSource =>
  () => {
    const copy = persistence.damagedJournal()
    if (copy === undefined) return []
    const cause =
      'the journal of registrations was found damaged, empty or truncated, so services, checks and maintenance that were set through the API may be missing or outdated'
    const remedy = `compare /v1/agent/services and /v1/agent/checks with what should run, and repeat the missing requests; then delete ${copy}, which has what was left of the journal`
    return [{ code: 'registrations-lost', subject: copy, cause, remedy }]
  }

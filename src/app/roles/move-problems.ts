import type { MoveFailures } from './move-failures.js'
import type { PreviousStore } from './previous-store.js'
import type { ProblemSource } from '../problems/problem-list.js'

/** The data from the agent's time as a single server, if the cluster does not have it. */
export const unusedCatalogProblems =
  (previous: Pick<PreviousStore, 'unused'> | undefined): ProblemSource =>
  () => {
    const unused = previous?.unused
    if (unused === undefined) return []
    const cause = `the data of this single-server catalog is not in the cluster (${unused.contents})`
    return [{ code: 'catalog-unused', subject: unused.directory, cause, remedy: unused.remedy }]
  }

/** Reports a failed move to etcd. The cause may name any KV key, so only callers that may read all keys see it. */
export const moveProblems =
  (failures: Pick<MoveFailures, 'last'>, node: string): ProblemSource =>
  ({ authorizer }) => {
    const { last } = failures
    if (last === undefined) return []
    const outcome = last.isReverted ? 'so it is a single server again' : 'and it serves nothing until that succeeds'
    const reason = authorizer.allowsAll('key', 'read') ? last.cause : 'its log has the reason'
    const cause = `the move to etcd failed, ${outcome}: ${reason}`
    return [{ code: 'move-failed', subject: node, cause, remedy: last.remedy }]
  }

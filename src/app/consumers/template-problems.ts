import { revealTo } from '../../http/index.js'
import type { Problem } from '../../lib/problem.js'
import type { DeclaredTemplates } from './declared-templates.js'
import type { ProblemSource } from '../problems/problem-list.js'

/** Templates that fail, wait for a missing key, or list unhealthy instances. */
export const templateProblems =
  (templates: Pick<DeclaredTemplates, 'statuses'>): ProblemSource =>
  caller => {
    const reveal = revealTo(caller)
    return templates.statuses().flatMap((status): readonly Problem[] => {
      const { destination: subject, origin, state, lastError, waitingFor, servesCritical } = status
      if (state === 'failed') {
        const cause = lastError === undefined ? 'it failed' : reveal(lastError.message)
        const remedy = status.isTokenUnknown
          ? `the token of the template at ${origin} was deleted or has expired; replace it`
          : `correct the template at ${origin}, or what it depends on; "muster template status" has the details`
        return [
          {
            code: 'template-failed',
            subject,
            cause,
            remedy,
            ...(status.isFailureRemote && { kind: 'other-datacenter' }),
          },
        ]
      }
      if (state !== 'waiting' && servesCritical) {
        const cause = 'serveCritical finds too few healthy instances, so the file lists instances whose checks fail'
        const remedy = 'repair the service or its checks; "muster status" lists the services that are not healthy'
        return [{ code: 'template-serving-critical', subject, cause, remedy }]
      }
      if (state !== 'waiting') return []
      const cause = `the file is not written until this data exists: ${waitingFor.map(reveal).join(', ')}`
      return [{ code: 'template-waiting', subject, cause, remedy: `create it, or use keyOrDefault at ${origin}` }]
    })
  }

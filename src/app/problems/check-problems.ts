import type { LocalCheck, LocalReads } from '../../agent/index.js'
import type { CheckRunner } from '../../checks/index.js'
import type { Problem } from '../../lib/problem.js'
import { count } from '../../lib/text/count.js'
import { shellWord } from '../../lib/text/shell-word.js'
import type { ProblemSource } from './problem-list.js'

/** Names no check, so that every caller may see it. */
export const lateCheckProblems =
  (runners: readonly Pick<CheckRunner, 'delays'>[], node: string): ProblemSource =>
  () => {
    const delays = runners.flatMap(runner => runner.delays())
    if (delays.length === 0) return []
    const seconds = Math.round(delays.reduce((a, b) => Math.max(a, b)) / 1000)
    return [
      {
        code: 'checks-late',
        subject: node,
        cause: `${count(delays.length, 'check')} had to wait up to ${seconds} s to run, because too many checks are slow or hang`,
        remedy:
          'repair or remove the targets that do not respond, or give their checks a shorter timeout or a longer interval',
      },
    ]
  }

const maxRetainedChecks = 50

/** The checks that run only because their services would otherwise count as healthy. */
export const retainedCheckProblems =
  (agent: Pick<LocalReads, 'checks'>): ProblemSource =>
  ({ authorizer }) =>
    [...agent.checks().values()]
      .filter(({ origin }) => (origin.inheritedFrom ?? origin.originalId) !== undefined)
      .filter(({ serviceName }) => authorizer.allows('service', 'read', serviceName))
      .slice(0, maxRetainedChecks)
      .map(check => ({
        code: 'check-retained',
        subject: `check ${JSON.stringify(check.id)}`,
        ...whyRetained(check),
        visibility: () => ({ requires: [{ resource: 'service', name: check.serviceName }] }),
      }))

function whyRetained({ id, serviceId, origin }: LocalCheck): Pick<Problem, 'cause' | 'remedy'> {
  const service = `the service ${JSON.stringify(serviceId)}`
  const removal = `PUT /v1/agent/check/deregister/${encodeURIComponent(id)}`
  if (origin.inheritedFrom === undefined)
    return {
      cause: `a check of ${service} runs under this ID, because another check has taken its ID ${JSON.stringify(origin.originalId)}`,
      remedy: `give the declared check another ID; if you change the ID in the client instead, also remove this check with ${removal}`,
    }
  return {
    cause: `it is no longer declared at ${origin.inheritedFrom}, but ${service} stays because a client has registered it through the API`,
    remedy: `remove the service with "muster services deregister -id=${shellWord(serviceId)}", declare it again, or remove only the check with ${removal}`,
  }
}

import { summarizeOutput, type Agent, type LocalCheck } from '../../agent/index.js'
import { affectsFiles } from '../../fleet/index.js'
import type { Problem, ProblemCode } from '../../lib/problem.js'
import { count } from '../../lib/text/count.js'
import { withoutRequestSecrets } from '../../lib/text/request-secrets.js'
import { shellWord } from '../../lib/text/shell-word.js'
import type { ProblemSource } from './problem-list.js'
import type { CheckRunner } from '../../checks/index.js'

/** Names no check, so that every caller may see it. */
export const lateCheckProblems =
  (runners: readonly Pick<CheckRunner, 'delays'>[], node: string): ProblemSource =>
  (_, scope) => {
    const delays = scope === 'files' ? [] : runners.flatMap(runner => runner.delays())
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

/** Of each kind of problem. */
const maxListedChecks = 50

interface CheckProblem extends Pick<Problem, 'cause' | 'remedy' | 'since' | 'tokenKeys'> {
  readonly check: LocalCheck
}

/** Lists problems of single checks to the callers that may read those checks. */
const problemsOfChecks =
  (code: ProblemCode, node: string, list: () => readonly CheckProblem[]): ProblemSource =>
  ({ authorizer }, scope) => {
    if (scope === 'files' && !affectsFiles(code, undefined)) return []
    const permissionFor = ({ serviceId, serviceName }: LocalCheck) =>
      serviceId === ''
        ? ({ resource: 'node', name: node } as const)
        : ({ resource: 'service', name: serviceName } as const)
    const visible = list().filter(({ check }) =>
      authorizer.allows(permissionFor(check).resource, 'read', permissionFor(check).name),
    )
    const listed = visible.slice(0, maxListedChecks).map(({ check, ...details }): Problem => ({
      code,
      subject: `check ${JSON.stringify(check.id)}`,
      ...details,
      visibility: () => ({ requires: [permissionFor(check)] }),
    }))
    const rest = visible.slice(maxListedChecks)
    if (rest.length === 0) return listed
    return [
      ...listed,
      {
        code,
        subject: 'checks',
        cause: `this problem also applies to ${count(rest.length, 'other check')}`,
        remedy: '"muster checks" lists all checks',
        visibility: () => ({ requires: rest.map(({ check }) => permissionFor(check)) }),
      },
    ]
  }

export const advisoryProblems = (agent: Pick<Agent, 'failingAdvisoryChecks' | 'settings'>): ProblemSource =>
  problemsOfChecks('advisory-failing', agent.settings.nodeName, () =>
    agent.failingAdvisoryChecks().map(check => {
      const output = summarizeOutput(withoutRequestSecrets(check.output))
      return {
        check,
        since: check.since,
        cause: `the advisory check ${JSON.stringify(check.id)} is ${check.status}${output === '' ? '' : `: ${output}`}`,
        remedy: 'fix what the check tests; "muster checks -detailed" on this agent has its full output',
      }
    }),
  )

export const aliasProblems = (agent: Pick<Agent, 'checks' | 'aliasFailures' | 'settings'>): ProblemSource =>
  problemsOfChecks('alias-unreadable', agent.settings.nodeName, () =>
    agent.aliasFailures().flatMap(({ checkId, ...failure }) => {
      const check = agent.checks().get(checkId)
      return check === undefined ? [] : { check, ...failure }
    }),
  )

/** The checks that run only because their services would otherwise count as healthy. */
export const retainedCheckProblems = (agent: Pick<Agent, 'retainedChecks' | 'settings'>): ProblemSource =>
  problemsOfChecks('check-retained', agent.settings.nodeName, () =>
    agent.retainedChecks().map(check => ({ check, ...whyRetained(check) })),
  )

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

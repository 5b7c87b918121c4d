import { problemSeverities } from '../../../lib/problem.js'
import type { AgentProblemJson } from '../../../model/api/agent.js'
import { agentRead } from '../../access/agent-requirements.js'
import type { RouteDeps } from '../../deps.js'
import { json } from '../../response/api-response.js'
import type { Route } from '../../route.js'

/** Maximum problems in a response. The metric counts all of them. */
const maxProblems = 1000

/** `/v1/agent/problems`: what is wrong with this agent now. */
export const agentProblemRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/problems',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'List the current problems of the agent',
      details:
        'Each has a `Code`, a `Severity` (`error` or `warning`), a `Subject`, a `Cause` and a `Remedy`, and where known `Since`, `File` and `Line`. Errors come first. Files, services and template data that the token cannot read are omitted or summarized.',
      requires: agentRead(deps),
      filtersBy: 'nothing',
      handler: ({ caller }) => {
        const { secrets } = deps.agent.expansion
        return json(
          (deps.problems?.of(caller) ?? [])
            .slice(0, maxProblems)
            .map(({ code, subject, cause, remedy, since, at }): AgentProblemJson => ({
              Code: code,
              Severity: problemSeverities[code],
              Subject: secrets.mask(subject),
              Cause: secrets.mask(cause),
              Remedy: secrets.mask(remedy),
              ...(since !== undefined && { Since: new Date(since).toISOString() }),
              ...(at !== undefined && { File: at.file, Line: at.line }),
            })),
        )
      },
    },
  },
]

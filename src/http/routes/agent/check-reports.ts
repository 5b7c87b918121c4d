import { requireCheckWrite } from '../../access/agent-entries.js'
import type { RequestRequirements } from '../../access/requirements.js'
import { MusterError } from '../../../lib/errors.js'
import { isCheckStatus, type CheckStatus } from '../../../model/catalog/health.js'
import { empty, type ApiResponse } from '../../response/api-response.js'
import { rejectUnknownEntry } from '../../response/rejections.js'
import { decodeBody, object, string } from '../../request/decode.js'
import type { RouteDeps } from '../../deps.js'
import type { ApiRequest, Route } from '../../route.js'

const report = object({ Status: string, Output: string })

const statusVerbs = [
  ['pass', 'passing'],
  ['warn', 'warning'],
  ['fail', 'critical'],
] as const

const checkWriteRequirement: RequestRequirements = {
  checkedByHandler: '`service:write` on the service of the check, or `node:write`',
}

/** TTL reports: `/v1/agent/check/{pass,warn,fail,update}/:id`. */
export const agentCheckReportRoutes = (deps: RouteDeps): readonly Route[] => [
  ...statusVerbs.map(([word, status]): Route => ({
    path: `/v1/agent/check/${word}/*`,
    accepts: 'local',
    PUT: {
      summary: `Report that a check is ${status}`,
      parameters: { note: 'The output of the check.' },
      requires: checkWriteRequirement,
      filtersBy: 'nothing',
      handler: request => reportStatus(deps, request, status, request.query.first('note')),
    },
  })),
  {
    path: '/v1/agent/check/update/*',
    accepts: 'local',
    PUT: {
      summary: 'Report the status of a check',
      body: '`Status` (`passing`, `warning` or `critical`) and `Output`.',
      requires: checkWriteRequirement,
      filtersBy: 'nothing',
      handler: request => update(deps, request),
    },
  },
]

function update(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { Status: status = '', Output: output = '' } = decodeBody(request.body, report)
  if (!isCheckStatus(status))
    throw new MusterError('HTTP_PARAMETER', `Invalid check status: '${status}'`, { status: 400 })
  return reportStatus(deps, request, status, output)
}

async function reportStatus(
  { agent, settings }: RouteDeps,
  { rest: id, caller, consul }: ApiRequest,
  status: CheckStatus,
  output: string,
): Promise<ApiResponse> {
  rejectUnknownEntry(consul, 'check', id, agent.checks())
  requireCheckWrite(caller, agent, settings().nodeName, id)
  await agent.reportTtl(id, status, output)
  return empty()
}

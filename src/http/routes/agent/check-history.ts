import type { StatusChangeJson } from '../../../model/api/agent.js'
import { checkPermission } from '../../../policy/index.js'
import { MusterError } from '../../../lib/errors.js'
import type { RequestRequirements } from '../../access/requirements.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import type { ApiRequest, Route } from '../../route.js'
import { entryId } from '../../request/entry-id.js'

const checkReadRequirement: RequestRequirements = {
  checkedByHandler: '`service:read` on the service of the check, or `node:read`',
}

/** `/v1/agent/check/history/:id`: a check's recent status changes, newest first. */
export const agentCheckHistoryRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/check/history/*',
    allowsUnprintable: true,
    accepts: 'own-node',
    GET: {
      summary: 'Show the status history of a check',
      details: 'The last 20 changes, newest first.',
      requires: checkReadRequirement,
      filtersBy: 'nothing',
      handler: request => history(deps, request),
    },
  },
]

function history({ agent, settings }: RouteDeps, { rest, caller }: ApiRequest): ApiResponse {
  const id = entryId(rest, agent.checks())
  const check = agent.checks().get(id)
  if (check === undefined)
    throw new MusterError('HTTP_NO_CHECK', `unknown check ID: ${id}`, {
      status: 404,
      hint: 'use ?node= for checks of other nodes',
    })
  const service = agent.services().get(check.serviceId)?.definition.name
  if (service === undefined) checkPermission(caller, 'node', 'read', settings().nodeName)
  else checkPermission(caller, 'service', 'read', { found: service, by: id })
  return json(
    agent.checkHistory(id).map(({ status, at, output }): StatusChangeJson => ({
      Status: status,
      Since: new Date(at).toISOString(),
      Output: output,
    })),
  )
}

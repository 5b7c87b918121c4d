import { requireCheckWrite, requireServiceWrite } from '../../../agent/index.js'
import { isDeclaredNode } from '../../../catalog/index.js'
import { checkPermission } from '../../../policy/index.js'
import { isOwnNode } from '../../middleware/forwarding.js'
import type { RequestRequirements } from '../../access/requirements.js'
import { MusterError } from '../../../lib/errors.js'
import { renamedTtlCheck } from '../../../model/catalog/generated-ids.js'
import { isCheckStatus, type CheckStatus } from '../../../model/catalog/health.js'
import { empty, type ApiResponse } from '../../response/api-response.js'
import { rejectUnknownEntry } from '../../response/rejections.js'
import { decodeBody, struct } from '../../request/decode.js'
import type { RouteDeps } from '../../deps.js'
import type { ApiRequest, Route } from '../../route.js'
import { entryId } from '../../request/entry-id.js'
import { string } from '../../../lib/json/decoders.js'
import { badParameter } from '../../request/bad-parameter.js'

const report = struct({ Status: string, Output: string })

const statusVerbs = [
  ['pass', 'passing'],
  ['warn', 'warning'],
  ['fail', 'critical'],
] as const

const details =
  'The header `X-Muster-TTL` of the response has the TTL in seconds. With `node`, reports a check of that [external node](../../declared-data.md#external-nodes).'

export const checkWriteRequirement: RequestRequirements = {
  checkedByHandler: '`service:write` on the service of the check, or `node:write`',
}

/** TTL reports: `/v1/agent/check/{pass,warn,fail,update}/:id`. */
export const agentCheckReportRoutes = (deps: RouteDeps): readonly Route[] => [
  ...statusVerbs.map(([word, status]): Route => ({
    path: `/v1/agent/check/${word}/*`,
    allowsUnprintable: true,
    accepts: 'own-node',
    servesExternalNodes: true,
    PUT: {
      summary: `Report that a check is ${status}`,
      details,
      parameters: { note: 'The output of the check.' },
      requires: checkWriteRequirement,
      filtersBy: 'nothing',
      handler: request => reportStatus(deps, request, status, request.query.first('note')),
    },
  })),
  {
    path: '/v1/agent/check/update/*',
    allowsUnprintable: true,
    accepts: 'own-node',
    servesExternalNodes: true,
    PUT: {
      summary: 'Report the status of a check',
      details,
      body: '`Status` (`passing`, `warning` or `critical`) and `Output`.',
      requires: checkWriteRequirement,
      filtersBy: 'nothing',
      handler: request => update(deps, request),
    },
  },
]

function update(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { Status: status = '', Output: output = '' } = decodeBody(request.body, report)
  if (!isCheckStatus(status)) throw badParameter(`Invalid check status: '${status}'`)
  return reportStatus(deps, request, status, output)
}

async function reportStatus(
  deps: RouteDeps,
  request: ApiRequest,
  status: CheckStatus,
  output: string,
): Promise<ApiResponse> {
  const { agent, settings } = deps
  const { rest, caller, consul, query } = request
  if (!isOwnNode(query.first('node'), settings())) return reportExternal(deps, request, status, output)
  const named = entryId(rest, agent.checks())
  const id = agent.checks().has(named)
    ? named
    : (renamedTtlCheck(named, service => agent.checksOfService(service)) ?? named)
  rejectUnknownEntry(consul, 'check', id, agent.checks())
  requireCheckWrite(caller, agent, settings().nodeName, id)
  await agent.reportTtl(id, status, output, request.cause())
  const kind = agent.checks().get(id)?.definition?.kind
  return empty(200, kind?.type === 'ttl' ? ['X-Muster-TTL', String(kind.ttl / 1000)] : [])
}

async function reportExternal(
  { catalog, externalChecks }: RouteDeps,
  { rest, caller, query }: ApiRequest,
  status: CheckStatus,
  output: string,
): Promise<ApiResponse> {
  const node = query.first('node')
  const renamed = renamedTtlCheck(rest, service => catalog.checks.ofInstance(node, service))
  const id = catalog.checks.get(node, rest) === undefined ? (renamed ?? rest) : rest
  const check = isDeclaredNode(catalog, node) ? catalog.checks.get(node, id) : undefined
  if (check !== undefined && check.serviceId !== '') requireServiceWrite(caller, { found: check.serviceName, by: rest })
  else checkPermission(caller, 'node', 'write', check?.node ?? node)
  if (check?.type !== 'ttl' || externalChecks === undefined)
    throw new MusterError('AGENT_UNKNOWN_ENTRY', `no declared node "${node}" has the TTL check "${rest}"`, {
      status: 404,
      hint: 'for the check of an agent, report to that agent without ?node=',
    })
  await externalChecks.reportTtl(node, id, status, output)
  return empty()
}

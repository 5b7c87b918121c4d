import { checkPermission } from '../../../policy/index.js'
import type { LocalCheck, LocalService } from '../../../agent/index.js'
import { MusterError } from '../../../lib/errors.js'
import { headerText, json, text, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import type { ApiRequest, Route } from '../../route.js'
import { agentCheckJson, agentServiceJson } from '../../serializers/agent-json.js'
import { entryId } from '../../request/entry-id.js'

const statusCodes = 'The status is 200 if all checks pass, 429 for a warning, and 503 if critical or in maintenance.'

/** `/v1/agent/health/service/*`: the health of this agent's services as an HTTP status code, for load balancers. */
export const agentHealthRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/health/service/id/*',
    allowsUnprintable: true,
    accepts: 'local',
    GET: {
      summary: 'Show the health of an instance as a status code',
      details: statusCodes,
      parameters: { format: '`text` returns only the status.' },
      requires: { checkedByHandler: '`service:read` on the name of the service' },
      filtersBy: 'nothing',
      handler: request => byId(deps, request),
    },
  },
  {
    path: '/v1/agent/health/service/name/*',
    accepts: 'local',
    GET: {
      summary: 'Show the health of a service as a status code',
      details: statusCodes,
      parameters: { format: '`text` returns only the status.' },
      requires: { resource: 'service', access: 'read', name: ({ rest }) => rest },
      filtersBy: 'nothing',
      handler: request => byName(deps, request),
    },
  },
]

type Aggregated = 'passing' | 'warning' | 'critical' | 'maintenance'

const order: readonly Aggregated[] = ['passing', 'warning', 'critical', 'maintenance']
const codes: Readonly<Record<Aggregated, number>> = { passing: 200, warning: 429, critical: 503, maintenance: 503 }

const worst = (statuses: readonly Aggregated[]): Aggregated =>
  order[Math.max(0, ...statuses.map(status => order.indexOf(status)))] ?? 'passing'

const statusOf = (checks: readonly LocalCheck[]): Aggregated =>
  worst(checks.map(({ type, status }) => (type === 'maintenance' ? 'maintenance' : status)))

/** Returns the header that explains the response status. */
const reason = (reason: string): readonly string[] => ['X-Consul-Reason', headerText(reason)]

const respond = (request: ApiRequest, status: Aggregated, view: object): ApiResponse =>
  wantsText(request) ? text(status, codes[status], reason(status)) : json(view, codes[status], reason(status))

function byId(deps: RouteDeps, request: ApiRequest): ApiResponse {
  const id = entryId(request.rest, deps.agent.services())
  if (id === '') throw new MusterError('HTTP_MISSING', 'Bad request: Missing serviceID', { status: 500 })
  const service = deps.agent.services().get(id)
  if (service === undefined) {
    const why = `ServiceId ${id} not found`
    return wantsText(request)
      ? json(why, 404, reason(why))
      : json({ AggregatedStatus: 'critical', Service: null, Checks: null }, 404, reason(why))
  }
  checkPermission(request.caller, 'service', 'read', { found: service.definition.name, by: id })
  const { status, view } = health(deps, service)
  return respond(request, status, view)
}

function byName(deps: RouteDeps, request: ApiRequest): ApiResponse {
  const name = request.rest
  if (name === '') throw new MusterError('HTTP_MISSING', 'Bad request: Missing service Name', { status: 500 })
  const found = [...deps.agent.services().values()]
    .filter(service => service.definition.name === name && !deps.agent.isDenied(service))
    .map(service => health(deps, service))
  if (found.length === 0) {
    const why = `ServiceName ${name} Not Found`
    return wantsText(request) ? text(why, 404, reason(why)) : json([], 404, reason(why))
  }
  const status = worst(found.map(one => one.status))
  return respond(
    request,
    status,
    found.map(({ view }) => view),
  )
}

/** Returns a service's aggregated health, from its own checks and the node checks, which apply to every service. */
function health({ agent, settings }: RouteDeps, service: LocalService) {
  const { datacenter, nodeName } = settings()
  const checks = [...agent.health.checksOfService(service.definition.id), ...agent.health.checksOfService('')]
  const status = statusOf(checks)
  return {
    status,
    view: {
      AggregatedStatus: status,
      Service: agentServiceJson(service, datacenter),
      Checks: checks.map(check => agentCheckJson(check, nodeName, agent.expansion.secrets)),
    },
  }
}

const wantsText = (request: ApiRequest): boolean =>
  request.query.first('format') === 'text' || (request.header('accept') ?? '').startsWith('text/plain')

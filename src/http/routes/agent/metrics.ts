import type { InfoGauge } from '../../../lib/telemetry/index.js'
import { agentRead } from '../../access/agent-requirements.js'
import { visibleDenials } from '../../access/sync-denials.js'
import { json, text, type ApiResponse } from '../../response/api-response.js'
import type { Deps } from '../../deps.js'
import type { ApiRequest, Route } from '../../route.js'

/**
 * `/metrics`, the default scrape path, serves the Prometheus text format. `/v1/agent/metrics` serves JSON, or the
 * Prometheus format for `?format=prometheus` or a scraper's Accept header.
 */
export const agentMetricsRoutes = (deps: Deps): readonly Route[] => [
  {
    path: '/v1/agent/metrics',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Show metrics',
      parameters: {
        format: '`prometheus` selects the Prometheus text format, as does the `Accept` header of a scraper.',
      },
      needs: agentRead(deps),
      shows: 'nothing secret',
      answer: request => metricsOf(deps, request),
    },
  },
  {
    path: '/metrics',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Show metrics in Prometheus format',
      needs: agentRead(deps),
      shows: 'nothing secret',
      answer: request => prometheus(deps, request),
    },
  },
]

const metricsOf = async (deps: Deps, request: ApiRequest): Promise<ApiResponse> =>
  wantsPrometheus(request) ? prometheus(deps, request) : json(await deps.metrics.json([deniedGauge(deps, request)]))

const prometheus = async (deps: Deps, request: ApiRequest): Promise<ApiResponse> =>
  text(await deps.metrics.prometheus([deniedGauge(deps, request)]), 200, [], 'text/plain; version=0.0.4; charset=utf-8')

/** Most series of `sync.denied`. `sync.refused` counts all denied entries. */
const maxDeniedSeries = 100

/** Built for each request, since its labels name services that the caller may not be allowed to read. */
const deniedGauge = ({ agent }: Deps, { caller }: ApiRequest): InfoGauge => ({
  name: 'sync.denied',
  help: 'an entry of this node that the servers deny, with the required permission and the command that fixes it',
  labelNames: ['kind', 'id', 'service', 'permission', 'fix'],
  series: visibleDenials(agent, caller)
    .slice(0, maxDeniedSeries)
    .map(({ kind, id, service, permission, fix }) => ({ kind, id, service, permission, fix })),
})

function wantsPrometheus(request: ApiRequest): boolean {
  const format = request.query.first('format')
  if (format !== '') return format === 'prometheus'
  const accept = request.header('accept') ?? ''
  return accept.includes('application/openmetrics-text') || /text\/plain[^,]*version=0\.0\.4/.test(accept)
}

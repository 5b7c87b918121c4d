import type { Writable } from 'node:stream'
import type { AbortSignalLike } from '../../../lib/async/light-signal.js'
import { pause } from '../../../lib/async/pause.js'
import { intervalMilliseconds, type RequestGauge } from '../../../lib/telemetry/index.js'
import { agentRead } from '../../access/agent-requirements.js'
import { visibleDenials } from '../../access/sync-denials.js'
import { json, text, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import type { ApiRequest, Route } from '../../route.js'
import { healthGauges } from '../../serializers/health-gauges.js'

/**
 * `/metrics`, the default scrape path, serves the Prometheus text format. `/v1/agent/metrics` serves JSON, or the
 * Prometheus format for `?format=prometheus` or a scraper's Accept header.
 */
export const agentMetricsRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/metrics',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Show metrics',
      parameters: {
        format: '`prometheus` selects the Prometheus text format, as does the `Accept` header of a scraper.',
      },
      requires: agentRead(deps),
      filtersBy: 'nothing',
      handler: request => metricsOf(deps, request),
    },
  },
  {
    path: '/v1/agent/metrics/stream',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Stream metrics',
      details:
        'Sends one JSON object every ten seconds, until the client disconnects or its token loses the permission.',
      requires: agentRead(deps),
      filtersBy: 'nothing',
      handler: request => metricsStream(deps, request),
    },
  },
  {
    path: '/metrics',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Show metrics in Prometheus format',
      requires: agentRead(deps),
      filtersBy: 'nothing',
      handler: request => prometheus(deps, request),
    },
  },
]

function metricsStream(deps: RouteDeps, request: ApiRequest): ApiResponse {
  if (request.query.first('format') === 'prometheus')
    return text('the stream is JSON only; scrape /metrics instead', 400)
  return {
    kind: 'stream',
    type: 'application/json',
    headers: [],
    start: sink => {
      void deps.revocations.during(request, ended => streamMetrics(deps, request, sink, ended))
    },
  }
}

/** Skips the intervals in which the client has not yet read the previous one. */
async function streamMetrics(
  deps: RouteDeps,
  request: ApiRequest,
  sink: Writable,
  ended: AbortSignalLike,
): Promise<void> {
  void deps.revocations.refreshUntil(request.caller, ended)
  for (;;) {
    await pause(deps.clock, intervalMilliseconds, ended)
    const report = await deps.metrics.json(await gaugesFor(deps, request))
    if (ended.aborted) break
    if (!sink.writableNeedDrain) sink.write(`${JSON.stringify(report)}\n`)
  }
  sink.end()
}

const metricsOf = async (deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> =>
  wantsPrometheus(request) ? prometheus(deps, request) : json(await deps.metrics.json(await gaugesFor(deps, request)))

const prometheus = async (deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> =>
  text(
    await deps.metrics.prometheus(await gaugesFor(deps, request)),
    200,
    [],
    'text/plain; version=0.0.4; charset=utf-8',
  )

/** Built for each request, since their labels name services that the caller may not be allowed to read. */
const gaugesFor = async (deps: RouteDeps, request: ApiRequest): Promise<readonly RequestGauge[]> => [
  deniedGauge(deps, request),
  ...(await healthGauges(deps, request.caller)),
]

/** Most series of `sync.denied`. `sync.refused` counts all denied entries. */
const maxDeniedSeries = 100

const deniedGauge = ({ agent }: RouteDeps, { caller }: ApiRequest): RequestGauge => ({
  name: 'sync.denied',
  help: 'an entry of this node that the servers deny, with the required permission and the command that fixes it',
  labelNames: ['kind', 'id', 'service', 'permission', 'fix'],
  series: visibleDenials(agent, caller)
    .slice(0, maxDeniedSeries)
    .map(({ kind, id, service, permission, fix }) => ({ labels: { kind, id, service, permission, fix }, value: 1 })),
})

function wantsPrometheus(request: ApiRequest): boolean {
  const format = request.query.first('format')
  if (format !== '') return format === 'prometheus'
  const accept = request.header('accept') ?? ''
  // Prometheus sends 0.0.4, and Consul expects 0.4.0.
  return /application\/openmetrics-text|text\/plain[^,]*version=0\.(?:0\.4|4\.0)/i.test(accept)
}

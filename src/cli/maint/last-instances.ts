import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { MusterError } from '../../lib/errors.js'
import { pathSegment } from '../../lib/http/path-segment.js'
import type { CheckJson } from '../../model/api/catalog.js'
import type { DnsVerdictJson } from '../../model/api/dns.js'
import { isMaintenanceCheck } from '../../model/catalog/health.js'
import { getList, whyHidden } from '../../api-client/hidden-results.js'
import { isHealthy, type HealthRow } from './health-row.js'
import { isDrained } from './minimum.js'
import { localInstances, type Target } from './target.js'

/** Maintenance mode works without servers, so the command does not wait long for them. */
const timeoutMs = 2000
const parallelReads = 8

/** Returns the services that have no healthy instance besides the drained ones. It omits those it cannot read. */
export async function emptiedServices(target: Target): Promise<readonly string[]> {
  const signal = AbortSignal.timeout(timeoutMs)
  const unlessFailed = (error: unknown): undefined => {
    if (!(error instanceof MusterError)) throw error
  }
  const names = (await healthyServices(target).catch(unlessFailed)) ?? []
  const read = async (name: string) =>
    signal.aborted ? undefined : hasOthers(target, name, signal).catch(unlessFailed)
  const results = await mapConcurrently(names, parallelReads, read)
  return names.filter((_, index) => results[index] === false)
}

/** The services of the drained instances that are healthy apart from their maintenance mode. */
async function healthyServices(target: Target): Promise<readonly string[]> {
  const { instances } = await localInstances(target)
  const { body } = await getList<Record<string, CheckJson>>(target.client, '/v1/agent/checks')
  const failing = Object.values(body).filter(
    check => !isMaintenanceCheck(check.CheckID) && !isHealthy({ Checks: [check] }, target.onlyPassing),
  )
  const unhealthy = new Set(failing.map(({ ServiceID }) => ServiceID))
  const healthy = instances.filter(({ ID }) => !unhealthy.has(ID) && !unhealthy.has(''))
  return [...new Set(healthy.map(({ Service }) => Service))].sort()
}

/** Undefined if that is unknown. */
async function hasOthers(target: Target, name: string, signal: AbortSignal): Promise<boolean | undefined> {
  const { client, onlyPassing } = target
  const get = async <Body>(path: string, query: Readonly<Record<string, string>>): Promise<Body | undefined> => {
    const response = await client.request('GET', path, query, undefined, signal)
    return response.status === 200 && whyHidden(response) === undefined
      ? (JSON.parse(response.body) as Body)
      : undefined
  }
  const rows = await get<readonly HealthRow[]>(`/v1/health/service/${pathSegment(name)}`, { stale: '' })
  if (rows !== undefined)
    return rows.some(row => isHealthy(row, onlyPassing) && !isDrained(target, row.Node.Node, row.Service.ID))
  // Without a token, root may still read what DNS answers.
  const verdict = await get<DnsVerdictJson>('/v1/agent/dns/verdict', { name })
  if (verdict?.Cause !== '') return undefined
  return verdict.Instances.some(({ Node, ID, LastResort }) => LastResort !== true && !isDrained(target, Node, ID))
}

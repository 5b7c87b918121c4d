import type { NodeData, SyncRequest } from '../../catalog/index.js'
import { serfHealthCheckId } from '../../model/catalog/health.js'
import type { WatchedHealth } from '../health-state.js'
import { checkData, serviceData } from './catalog-data.js'
import type { ConsulService } from './compare.js'

export interface LocalChangesDeps {
  readonly local: WatchedHealth
  readonly node: () => NodeData
  readonly consulService: ConsulService
}

/** Returns the request that gives the catalog the local state of the services and checks with these IDs. */
export function localChanges(
  deps: LocalChangesDeps,
  services: ReadonlySet<string>,
  checks: ReadonlySet<string>,
): SyncRequest {
  const { local, consulService } = deps
  const node = deps.node()
  const put: SyncRequest['put'] & { services: unknown[]; checks: unknown[] } = { services: [], checks: [] }
  const remove = { services: [] as string[], checks: [] as string[] }
  for (const id of services) {
    const service = local.services().get(id)
    if (service === undefined && id === consulService?.id) put.services.push({ ...consulService, node: node.node })
    else if (service === undefined) remove.services.push(id)
    else put.services.push(serviceData(node.node, service.definition))
  }
  for (const id of checks) {
    if (id === serfHealthCheckId) continue
    const check = local.checks().get(id)
    if (check === undefined) remove.checks.push(id)
    else put.checks.push(checkData(node.node, check))
  }
  return { node, put, remove }
}

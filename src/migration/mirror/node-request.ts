import { completeCheck, completeService, type CatalogReads, type SyncRequest } from '../../catalog/index.js'
import { text } from '../../lib/json/lenient.js'
import { objectsOf, type Fields } from '../../lib/data/plain-data.js'
import { errorMessage } from '../../lib/errors.js'
import { sameName } from '../../lib/text/same-name.js'
import { nodeFields } from '../../model/catalog/node-fields.js'
import { checkOf, serviceOf } from '../consul-objects.js'
import type { InvalidEntry } from './unlisted.js'

/** Omits mesh services, and the service `consul`, by which programs find the servers of their own cluster. */
export const isSharedService = (kind: string, name: string): boolean =>
  ['', 'typical'].includes(kind) && !sameName(name, 'consul')

/**
 * Builds the sync request that makes the local copy match a Consul node with its services and checks. The copy has no
 * node ID, so a muster agent can take over the name at any time.
 * @param retained the IDs of the services that stay unchanged, with their checks, although Consul does not list them
 */
export function mirrorRequest(
  remote: Fields,
  origin: string,
  state: CatalogReads,
  retained: ReadonlySet<string>,
): { readonly request: SyncRequest; readonly invalid: readonly InvalidEntry[] } {
  const node = text(remote.Node)
  const invalid: InvalidEntry[] = []
  const services = objectsOf(remote.Services)
    .filter(({ Kind, Service }) => isSharedService(text(Kind), text(Service)))
    .flatMap(service => {
      try {
        return { ...completeService(serviceOf(service)), node }
      } catch (error) {
        invalid.push({ name: `${text(service.ID)} on ${node}`, reason: errorMessage(error) })
        return []
      }
    })
  const serviceIds = new Set(['', ...services.map(({ id }) => id)])
  const checks = objectsOf(remote.Checks)
    .filter(({ ServiceID }) => serviceIds.has(text(ServiceID)))
    .map(check => completeCheck(checkOf(check), node))
  const checkIds = new Set(checks.map(({ id }) => id))
  const remove = {
    services: state.services.ofNode(node).flatMap(({ id }) => (serviceIds.has(id) || retained.has(id) ? [] : id)),
    checks: state.checks
      .ofNode(node)
      .flatMap(({ id, serviceId }) => (checkIds.has(id) || retained.has(serviceId) ? [] : id)),
  }
  return {
    request: { node: { ...nodeFields.fromApi(remote), id: '', origin }, put: { services, checks }, remove },
    invalid,
  }
}

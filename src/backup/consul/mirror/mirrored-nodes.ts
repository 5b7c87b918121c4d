import { completeCheck, completeService, type CatalogReads, type SyncRequest } from '../../../catalog/index.js'
import { text, stringMap } from '../../../lib/data/field-values.js'
import { isObject, type Fields } from '../../../lib/data/plain-data.js'
import { checkOf, serviceOf } from '../consul-objects.js'

const objects = (value: unknown): readonly Fields[] => (Array.isArray(value) ? value.filter(isObject) : [])

/**
 * Builds the sync request that makes the local copy match a Consul node with its services and checks. The copy has no
 * node ID, so a muster agent can take over the name at any time.
 */
export function mirrorRequest(shown: Fields, origin: string, state: CatalogReads): SyncRequest {
  const node = text(shown.Node)
  // Skip service mesh services, which have a kind.
  const services = objects(shown.Services)
    .filter(({ Kind }) => ['', 'typical'].includes(text(Kind)))
    .map(service => ({ ...completeService(serviceOf(service)), node }))
  const ids = new Set(['', ...services.map(({ id }) => id)])
  const checks = objects(shown.Checks)
    .filter(({ ServiceID }) => ids.has(text(ServiceID)))
    .map(check => completeCheck(checkOf(check), node))
  const present = new Set([...services.map(({ id }) => `service ${id}`), ...checks.map(({ id }) => `check ${id}`)])
  const gone = (kind: string, rows: readonly { readonly id: string }[]): readonly string[] =>
    rows.map(({ id }) => id).filter(id => !present.has(`${kind} ${id}`))
  return {
    node: {
      node,
      id: '',
      address: text(shown.Address),
      taggedAddresses: stringMap(shown.TaggedAddresses),
      meta: stringMap(shown.Meta),
      origin,
    },
    put: { services, checks },
    remove: {
      services: gone('service', state.services.ofNode(node)),
      checks: gone('check', state.checks.ofNode(node)),
    },
  }
}

/** Returns the request without the removal of the `kept` services and their checks. */
export const keepServices = (
  request: SyncRequest,
  kept: ReadonlySet<string>,
  { checks }: Pick<CatalogReads, 'checks'>,
): SyncRequest => ({
  ...request,
  remove: {
    services: request.remove.services.filter(id => !kept.has(id)),
    checks: request.remove.checks.filter(id => !kept.has(checks.get(request.node.node, id)?.serviceId ?? '')),
  },
})

import type { CatalogReads } from '../../../catalog/index.js'
import type { Deps } from '../../deps.js'
import { freshness } from '../../parameters.js'
import { freshRead } from '../../reads/fresh-read.js'
import type { Route } from '../../route.js'

/** `/v1/operator/usage`: counts of what is registered in this datacenter, in the format of Consul 1.14 and later. */
export const operatorUsageRoutes = (deps: Deps): readonly Route[] => [
  {
    path: '/v1/operator/usage',
    accepts: 'forwarded',
    GET: {
      summary: 'Count nodes and services and their instances',
      parameters: freshness,
      needs: { resource: 'operator', access: 'read' },
      shows: 'nothing secret',
      answer: request =>
        freshRead(deps, request, () => ({
          members: `"Usage":${JSON.stringify({ [deps.settings().datacenter]: usage(deps.catalog) })}`,
        })),
    },
  },
]

/**
 * Without a service mesh, every instance is an ordinary service. As in Consul, the `consul` service is not billable.
 */
function usage(catalog: CatalogReads) {
  const instances = [...catalog.services.names()].map(({ name }) => ({
    name,
    count: catalog.health.instances(name).length,
  }))
  const sum = (counted: readonly { readonly count: number }[]): number =>
    counted.reduce((total, { count }) => total + count, 0)
  return {
    Nodes: [...catalog.nodes.all()].length,
    Services: instances.length,
    ServiceInstances: sum(instances),
    ConnectServiceInstances: {
      'connect-native': 0,
      'connect-proxy': 0,
      'ingress-gateway': 0,
      'mesh-gateway': 0,
      'terminating-gateway': 0,
    },
    BillableServiceInstances: sum(instances.filter(({ name }) => name !== 'consul')),
  }
}

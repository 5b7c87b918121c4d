import { tokenForHeader, tokenHeader } from '../../../model/acl/token-header.js'
import { anonymousSecret, type CatalogReads } from '../../../catalog/index.js'
import { fieldsOf, tryParseObject, type Fields } from '../../../lib/data/plain-data.js'
import { MusterError } from '../../../lib/errors.js'
import type { UsageJson } from '../../../model/api/operator.js'
import type { RouteDeps } from '../../deps.js'
import { waiting } from '../../parameters.js'
import { freshRead } from '../../reads/fresh-read.js'
import type { ApiRequest, Route } from '../../route.js'

/** `/v1/operator/usage`: counts of what is registered in a datacenter, in the format of Consul 1.14 and later. */
export const operatorUsageRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/operator/usage',
    accepts: 'forwarded',
    GET: {
      summary: 'Count nodes and services and their instances',
      parameters: {
        ...waiting,
        global: 'Count in every known datacenter. A blocking query wakes only for changes in this one.',
      },
      requires: { resource: 'operator', access: 'read' },
      filtersBy: 'nothing',
      handler: request =>
        freshRead(
          deps,
          request,
          async () => ({
            members: `"Usage":${JSON.stringify({ ...(await remoteUsage(deps, request)), [deps.settings().datacenter]: usage(deps.catalog) })}`,
          }),
          deps.catalog.services.topics.instancesAndNodes(),
        ),
    },
  },
]

/** Returns the counts of the other datacenters if the request has `?global`. Fails if one of them fails. */
async function remoteUsage(
  { membership, settings, dispatch, closing }: RouteDeps,
  { query, caller }: ApiRequest,
): Promise<Fields> {
  if (!query.flag('global', 'Invalid value for ?global')) return {}
  const headers = [tokenHeader, tokenForHeader(caller.secret || anonymousSecret)]
  const others = membership.datacenters().filter(name => name !== settings().datacenter)
  const counts = others.map(async name => {
    const target = `/v1/operator/usage?dc=${encodeURIComponent(name)}`
    const { status, body } = await dispatch({ method: 'GET', target, headers }, closing)
    if (status !== 200) throw new MusterError('HTTP_DATACENTER', `datacenter ${name}: ${body}`, { status })
    return Object.entries(fieldsOf(tryParseObject(body)?.Usage))
  })
  return Object.fromEntries((await Promise.all(counts)).flat())
}

/**
 * Without a service mesh, every instance is an ordinary service. As in Consul, the `consul` service is not billable.
 */
function usage(catalog: CatalogReads): UsageJson {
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

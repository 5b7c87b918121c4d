import type { MirrorStateJson } from '../../../model/api/operator.js'
import type { RouteDeps } from '../../deps.js'
import { json } from '../../response/api-response.js'
import type { Route } from '../../route.js'

export const operatorMirrorRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/operator/mirror',
    accepts: 'forwarded',
    GET: {
      summary: 'Read the state of the mirror',
      details:
        "`ClusterID` marks this cluster's copies in Consul, and `Export` is this server's `mirror.export`. `Excluded` has the prefixes that were taken out of the mirror, if the token can read them.",
      requires: { checkedByHandler: 'none' },
      filtersBy: ['key'],
      handler: async ({ caller: { authorizer } }) => {
        const { catalog } = deps
        await catalog.barrier()
        const { address, export: isExporting } = deps.settings().mirror
        return json({
          ClusterID: catalog.clusterId.get() ?? '',
          Export: address !== '' && isExporting,
          Excluded: (catalog.mirror.get()?.excluded ?? []).filter(prefix => authorizer.allows('key', 'read', prefix)),
        } satisfies MirrorStateJson)
      },
    },
  },
]

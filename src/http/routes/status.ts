import { json } from '../response/api-response.js'
import type { RouteDeps } from '../deps.js'
import type { Route } from '../route.js'

/** `/v1/status/*`: the Raft leader and peers. Served from membership, so available before the catalog is loaded. */
export const statusRoutes = ({ membership }: RouteDeps): readonly Route[] => [
  {
    path: '/v1/status/leader',
    accepts: 'forwarded',
    whileNotReady: true,
    GET: {
      summary: 'Show the leader',
      requires: 'nothing',
      filtersBy: 'nothing',
      handler: () => json(membership.leader()),
    },
  },
  {
    path: '/v1/status/peers',
    accepts: 'forwarded',
    whileNotReady: true,
    GET: {
      summary: 'List the addresses of the servers',
      requires: 'nothing',
      filtersBy: 'nothing',
      handler: () => json(membership.peers()),
    },
  },
]

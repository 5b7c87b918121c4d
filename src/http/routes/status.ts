import { json } from '../response/api-response.js'
import type { Deps } from '../deps.js'
import type { Route } from '../route.js'

/** `/v1/status/*`: the Raft leader and peers. Served from membership, so available before the catalog is loaded. */
export const statusRoutes = ({ membership }: Deps): readonly Route[] => [
  {
    path: '/v1/status/leader',
    accepts: 'forwarded',
    whileNotReady: true,
    GET: {
      summary: 'Show the leader',
      needs: 'nothing',
      shows: 'nothing secret',
      answer: () => json(membership.leader()),
    },
  },
  {
    path: '/v1/status/peers',
    accepts: 'forwarded',
    whileNotReady: true,
    GET: {
      summary: 'List the addresses of the servers',
      needs: 'nothing',
      shows: 'nothing secret',
      answer: () => json(membership.peers()),
    },
  },
]

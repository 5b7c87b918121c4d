import { originText } from '../../../agent/index.js'
import { servedNodeAddress } from '../../../config/index.js'
import type { SyncStateJson } from '../../../model/api/agent.js'
import { visibleDenials } from '../../access/sync-denials.js'
import { json } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import type { Route } from '../../route.js'

/** `/v1/agent/sync`: the entries of this agent that the servers deny. */
export const agentSyncRoutes = ({ agent }: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/sync',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'List entries whose sync is denied',
      details:
        '`Denied` lists the node, services and checks that this agent may not write to the catalog, each with `Kind`, `ID`, `Service`, `Origin`, the required `Permission`, the `Reason`, and a command as `Fix`. `NodeAddress` is the address with which the agent syncs its node, or empty without `node:read`.',
      requires: 'nothing',
      filtersBy: ['node', 'service'],
      handler: ({ caller }) =>
        json({
          NodeAddress: caller.authorizer.allows('node', 'read', agent.settings.nodeName)
            ? servedNodeAddress(agent.settings)
            : '',
          Denied: visibleDenials(agent, caller).map(({ kind, id, service, origin, permission, reason, fix }) => ({
            Kind: kind,
            ID: id,
            Service: service,
            Origin: origin === undefined ? '' : originText(origin),
            Permission: permission,
            Reason: reason,
            Fix: fix,
          })),
        } satisfies SyncStateJson),
    },
  },
]

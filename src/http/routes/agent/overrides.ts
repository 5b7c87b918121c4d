import { fileAndLine } from '../../../config/index.js'
import type { OverrideJson } from '../../../model/api/agent.js'
import { visibleOverrides } from '../../access/overrides.js'
import type { RouteDeps } from '../../deps.js'
import { json } from '../../response/api-response.js'
import type { Route } from '../../route.js'

/** `/v1/agent/overrides`: the services and checks of this agent that differ from their files. */
export const agentOverrideRoutes = ({ agent }: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/overrides',
    accepts: 'own-node',
    whileNotReady: true,
    GET: {
      summary: 'List overridden services and checks',
      details:
        'Lists the services and checks of config files that a client has changed, until a reload restores them. Each has `Kind`, `ID`, `ServiceID`, `Service`, the position in the file as `Origin`, the `Action` (`deregistered` or `replaced`), and its time as `Since`.',
      requires: 'nothing',
      filtersBy: ['node', 'service'],
      handler: ({ caller }) =>
        json(
          visibleOverrides(agent, caller).map(({ kind, id, serviceId, service, at, action, since }): OverrideJson => ({
            Kind: kind,
            ID: id,
            ServiceID: serviceId,
            Service: service,
            Origin: fileAndLine(at),
            Action: action,
            Since: new Date(since).toISOString(),
          })),
        ),
    },
  },
]

import { diagnosticText } from '../../../config/index.js'
import type { SourceJson } from '../../../model/api/agent.js'
import { agentRead } from '../../access/agent-requirements.js'
import { json } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import type { Route } from '../../route.js'

/** `/v1/agent/sources`: the state of the container engine, and problems with its containers. */
export const agentSourcesRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/sources',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Show the sources of services',
      details:
        'Lists each enabled entry of `sources` with `Name`, `Endpoint`, `Reachable` and the number of `Services`, and while it is unreachable with `Error` and `UnreachableSince`. `Diagnostics` has the problems of containers, each with `Origin`, `Severity`, `Code` and `Text`. They quote labels, so their origin and text require `service:read` on all services.',
      requires: agentRead(deps),
      filtersBy: 'nothing',
      handler: ({ caller }) => {
        const readsAll = caller.authorizer.allowsAll('service', 'read')
        return json(
          deps.agent.sources().map(({ name, endpoint, failure, services, diagnostics }): SourceJson => ({
            Name: name,
            Endpoint: endpoint,
            Reachable: failure === undefined,
            ...(failure && { Error: failure.reason, UnreachableSince: new Date(failure.since).toISOString() }),
            Services: services,
            Diagnostics: diagnostics.map(diagnostic => ({
              Origin: readsAll ? (diagnostic.at?.file ?? name) : name,
              Severity: diagnostic.severity,
              Code: diagnostic.code,
              Text: readsAll ? diagnosticText(diagnostic) : 'the details require service:read on all services',
            })),
          })),
        )
      },
    },
  },
]

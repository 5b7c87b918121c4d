import { exportServices } from '../../../agent/index.js'
import type { ExportJson } from '../../../model/api/agent.js'
import { denied } from '../../../policy/index.js'
import { agentWrite } from '../../access/agent-requirements.js'
import type { RouteDeps } from '../../deps.js'
import { json } from '../../response/api-response.js'
import type { Route } from '../../route.js'

/** `/v1/agent/export`: the services that were registered through the API, as a config file. */
export const agentExportRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/export',
    accepts: 'local',
    GET: {
      summary: 'Export registered services as a file',
      details:
        'Also requires `service:read` on all services. `Text` is a JSON5 file with the services that were registered through the API, and is empty if there are none. It refers to the environment `Variables` in place of secrets. `Skipped` has a message for each service that a file cannot declare, and `Warnings` has what to check before you save the file.',
      // Not agent:read: the commands and URLs of checks may hold secrets that the export does not recognize.
      requires: agentWrite(deps),
      filtersBy: 'nothing',
      async handler({ caller }) {
        if (!caller.authorizer.allowsAll('service', 'read'))
          throw denied(caller, 'service', 'read', '', { isPrefix: true })
        const { text, variables, skipped, warnings } = await exportServices(deps.agent, deps.callers)
        return json({ Text: text, Variables: variables, Skipped: skipped, Warnings: warnings } satisfies ExportJson)
      },
    },
  },
]

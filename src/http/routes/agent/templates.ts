import { agentRead } from '../../access/agent-requirements.js'
import type { RouteDeps } from '../../deps.js'
import { json } from '../../response/api-response.js'
import type { Route } from '../../route.js'
import { revealTo, templateJson } from '../../serializers/template-json.js'

/** `/v1/agent/templates`. Read-only: only configuration files declare templates. */
export const agentTemplateRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/templates',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Show the status of the templates',
      details:
        '`State` is `loading`, `waiting`, `ok` or `failed`. `FilteredByACLs` names up to 20 queries of which the token of the template cannot read every entry. `Redacted` is true if the output of a command or a computed key name is omitted, because the token cannot read all the data of the template.',
      requires: agentRead(deps),
      filtersBy: 'nothing',
      handler: ({ caller }) => {
        const reveal = revealTo(caller)
        const statuses = (deps.templates?.statuses() ?? []).map(status => templateJson(status, reveal))
        return json(deps.agent.expansion.secrets.maskAll(statuses))
      },
    },
  },
]

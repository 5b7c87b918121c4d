import { isAdvisory } from '../../../agent/index.js'
import { canReadLocalCheck } from '../../access/local-checks.js'
import type { RouteDeps } from '../../deps.js'
import { filter } from '../../parameters.js'
import { itemFilter } from '../../reads/item-filter.js'
import { json } from '../../response/api-response.js'
import type { Route } from '../../route.js'
import { agentCheckJson } from '../../serializers/agent-json.js'

/** `/v1/agent/advisory-checks`: the checks that only their agent has, since they are not in the catalog. */
export const agentAdvisoryCheckRoutes = ({ agent, settings, filterWork }: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/advisory-checks',
    accepts: 'own-node',
    GET: {
      summary: 'List the advisory checks of an agent',
      details: 'Each entry is in the format of `/v1/agent/checks`.',
      parameters: filter,
      requires: 'nothing',
      filtersBy: ['node', 'service'],
      handler: async ({ caller, query }) => {
        const { nodeName } = settings()
        const visible = [...agent.checks().values()]
          .filter(isAdvisory)
          .filter(check => canReadLocalCheck(caller, nodeName, check))
        const entries = visible.map(check => agentCheckJson(check, nodeName, agent.expansion.secrets))
        return json(
          (await itemFilter(query, 'check', filterWork)?.apply(
            entries,
            one => one,
            () => true,
          )) ?? entries,
        )
      },
    },
  },
]

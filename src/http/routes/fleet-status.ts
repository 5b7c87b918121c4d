import { fleetStatus } from '../../fleet/index.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { MusterError } from '../../lib/errors.js'
import type { RouteDeps } from '../deps.js'
import { readStatusQuery } from '../request/status-query.js'
import { json } from '../response/api-response.js'
import type { Route } from '../route.js'

const maxBarrierMs = 2000

/** `/v1/status/fleet`: what `muster status` shows. Not in Consul. */
export const fleetStatusRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/status/fleet',
    accepts: 'forwarded',
    GET: {
      summary: 'Show the status of the fleet',
      details:
        'The servers, agents, problems, services and backups of the datacenter; [Fleet status](../fleet-status.md) has the fields. The response is 200 whatever the `State` is, and needs no leader.',
      parameters: {
        'node': 'Only this agent, or those that match a pattern with `*` and `?`. May be repeated.',
        'service': 'Only the instances of this service and, without `node`, their agents. May be repeated.',
        'revision': 'Require that the selected agents run this revision.',
        'settled': 'Require what `muster status -wait` waits for. The request does not block.',
        'ignore-earlier-failures':
          'Like `settled`, but a critical instance counts only if one of its checks is suspect.',
      },
      requires: 'nothing',
      filtersBy: ['agent', 'node', 'service', 'key', 'query', 'secrets'],
      handler: async ({ caller: { authorizer }, query }) => {
        const wanted = readStatusQuery(query)
        const { fleet, catalog, settings, clock } = deps
        if (fleet === undefined) throw new MusterError('FLEET_UNAVAILABLE', 'only a server has the status of the fleet')
        if (!catalog.loaded) await catalog.barrier()
        const collected = await fleet(authorizer.allowsSome('agent', 'read'))
        // An agent may have synced through another server before it sent its report.
        const confirm = (): Promise<boolean> =>
          catalog.barrier().then(
            () => true,
            () => false,
          )
        const isStale = wanted.isSettled && (await waitAtMost(clock, maxBarrierMs, confirm())) !== true
        const facts = { ...collected, catalog, isStale, onlyPassing: settings().dns.onlyPassing, now: clock.now() }
        return json(await fleetStatus(facts, authorizer, wanted))
      },
    },
  },
]

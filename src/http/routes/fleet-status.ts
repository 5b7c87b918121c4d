import { fleetStatus } from '../../fleet/index.js'
import { MusterError } from '../../lib/errors.js'
import type { RouteDeps } from '../deps.js'
import { json } from '../response/api-response.js'
import type { Route } from '../route.js'

/** `/v1/status/fleet`: what `muster status` shows. Not in Consul. */
export const fleetStatusRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/status/fleet',
    accepts: 'forwarded',
    GET: {
      summary: 'Show the status of the fleet',
      details:
        'The servers, agents, problems, services and backups of the datacenter; [Fleet status](../fleet-status.md) has the fields. The response is 200 whatever the `State` is, and needs no leader.',
      requires: 'nothing',
      filtersBy: ['agent', 'node', 'service', 'key', 'query', 'secrets'],
      handler: async ({ caller: { authorizer } }) => {
        const { fleet, catalog, settings, clock } = deps
        if (fleet === undefined) throw new MusterError('FLEET_UNAVAILABLE', 'only a server has the status of the fleet')
        if (!catalog.loaded) await catalog.barrier()
        const collected = await fleet(authorizer.allowsSome('agent', 'read'))
        const facts = { ...collected, catalog, onlyPassing: settings().dns.onlyPassing, now: clock.now() }
        return json(await fleetStatus(facts, authorizer))
      },
    },
  },
]

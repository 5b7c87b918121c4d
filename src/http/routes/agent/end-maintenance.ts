import { requireServiceWriteById, type UnreadyCheck } from '../../../agent/index.js'
import type { Caller } from '../../../model/acl/access.js'
import type { EndMaintenanceResult } from '../../../model/end-maintenance.js'
import { checkPermission } from '../../../policy/index.js'
import { canReadLocalCheck } from '../../access/local-checks.js'
import type { RouteDeps } from '../../deps.js'
import { readWait } from '../../reads/read-options.js'
import { json } from '../../response/api-response.js'
import type { ApiRequest, Route } from '../../route.js'

const maxListedChecks = 10
/** The sync gets this long even if the checks have used up the wait, in ms. */
const minSyncMs = 5000

/** `/v1/agent/end-maintenance`: what `muster maint -disable -wait` does. Not in Consul. */
export const endMaintenanceRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/end-maintenance',
    accepts: 'local',
    PUT: {
      summary: 'End maintenance mode once the checks pass',
      details:
        'Runs the checks every second until they pass or have a warning from before maintenance mode, ends maintenance mode, and waits for the catalog. `State` is then `served`. It is `unready` with the failing `Checks`, or `unregistered`, if maintenance mode stays on, and `unsynced` if it has ended but the catalog does not serve the instance yet.',
      parameters: {
        service: 'The ID of an instance. The default is the whole node.',
        wait: 'Maximum time to wait for the checks.',
      },
      requires: { checkedByHandler: '`service:write` on the name of the service, or `node:write`' },
      filtersBy: ['node', 'service'],
      handler: async request => json(await endMaintenance(deps, request)),
    },
  },
]

async function endMaintenance(deps: RouteDeps, request: ApiRequest): Promise<EndMaintenanceResult> {
  const { agent, settings, clock } = deps
  const { query, cause, abortSignal } = request
  const id = query.has('service') ? query.first('service') : undefined
  const waitMs = readWait(query.first('wait'), settings())
  const deadline = clock.monotonic() + waitMs
  const isRegistered = (caller: Caller): boolean => {
    if (id === undefined) checkPermission(caller, 'node', 'write', settings().nodeName)
    else if (agent.services().has(id)) requireServiceWriteById(caller, agent, id)
    else return false
    return true
  }
  if (!isRegistered(request.caller)) return { State: 'unregistered', Checks: [] }
  const unready = await agent.recovery.untilPassing(id, waitMs, abortSignal())
  const caller = await request.reauthorize()
  if (!isRegistered(caller)) return { State: 'unregistered', Checks: [] }
  if (unready.length > 0) return { State: 'unready', Checks: checksJson(unready, caller, settings().nodeName) }
  await agent.setMaintenance(id, false, '', cause())
  const isServed = await agent.recovery.untilServed(
    id,
    Math.max(minSyncMs, deadline - clock.monotonic()),
    abortSignal(),
  )
  return { State: isServed ? 'served' : 'unsynced', Checks: [] }
}

const checksJson = (unready: readonly UnreadyCheck[], caller: Caller, node: string) =>
  unready
    .filter(({ check }) => canReadLocalCheck(caller, node, check))
    .slice(0, maxListedChecks)
    .map(({ check, reason }) => ({
      CheckID: check.id,
      Type: check.type,
      Status: check.status,
      Output: check.output,
      Reason: reason,
    }))

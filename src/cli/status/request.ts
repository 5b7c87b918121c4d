import { jsonOf } from '../../api-client/response.js'
import type { ApiQuery } from '../../api-client/types.js'
import { MusterError } from '../../lib/errors.js'
import type { FleetStatus } from '../../model/fleet-status.js'
import { previousRelease } from '../../version.js'
import type { ApiClient } from '../api/client.js'

/** Reads the fleet status. An incomplete status is an error, since a deployment would seem to have passed. */
export async function requestStatus(client: ApiClient, query: ApiQuery, signal?: AbortSignal): Promise<FleetStatus> {
  const response = await client.request('GET', '/v1/status/fleet', query, undefined, signal)
  const status = response.status === 404 ? {} : jsonOf<Partial<FleetStatus>>(response)
  if (status.Unverified === undefined)
    throw new MusterError('CLI_ANSWER', 'the agent or its server cannot show the status of the fleet', {
      status: 404,
      hint: `this command requires muster ${previousRelease} or later on both the agent and its server`,
    })
  return status as FleetStatus
}

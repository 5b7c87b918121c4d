import { isUnknownToOlderServer } from '../../compat/unknown-route.js'
import { MusterError } from '../../lib/errors.js'
import type { FleetStatus } from '../../model/fleet-status.js'
import { unexpected, type ApiClient, type ApiQuery } from '../api/client.js'

const oldServer = {
  Code: 'old-release',
  Message: 'the server runs 0.6.0, so earlier failures count, and it cannot list what is unverified',
  Nodes: [],
}

/** Reads the fleet status from a server of any release that has it. */
export async function requestStatus(client: ApiClient, query: ApiQuery, signal?: AbortSignal): Promise<FleetStatus> {
  const response = await client.request('GET', '/v1/status/fleet', query, undefined, signal)
  if (response.status === 404 || isUnknownToOlderServer(response))
    throw new MusterError('CLI_ANSWER', 'the agent or its server cannot show the status of the fleet', {
      status: 404,
      hint: 'this command requires muster 0.5.0 or later on both the agent and its server',
    })
  if (response.status !== 200) throw unexpected(response)
  const status = JSON.parse(response.body) as Omit<FleetStatus, 'Revisions' | 'Unmet' | 'Unverified'>
    & Partial<FleetStatus>
  // A server of 0.5.0 ignores the parameters, and would report on something else than was requested.
  if (status.Unmet === undefined && Object.values(query).some(value => value !== undefined))
    throw new MusterError('CLI_ANSWER', 'the server does not support -revision, -wait, -node and -service', {
      status: 404,
      hint: 'upgrade the servers to muster 0.6.0 or later',
    })
  const Unverified = status.Unverified ?? (query.settled === undefined ? [] : [oldServer])
  return { ...status, Revisions: status.Revisions ?? [], Unmet: status.Unmet ?? [], Unverified }
}

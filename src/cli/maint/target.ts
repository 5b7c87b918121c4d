import { MusterError } from '../../lib/errors.js'
import { pathSegment } from '../../lib/http/path-segment.js'
import type { AnyAgentServiceJson } from '../../model/api/agent.js'
import type { ApiClient } from '../api/client.js'
import { getList } from '../../api-client/hidden-results.js'

/** What goes into maintenance mode. */
export interface Target {
  readonly client: ApiClient
  readonly node: string
  /** Undefined for the whole node. */
  readonly serviceId: string | undefined
  /** `dns_config.only_passing` */
  readonly onlyPassing: boolean
}

export async function setMaintenance({ client, serviceId }: Target, enable: boolean, reason?: string): Promise<void> {
  const path =
    serviceId === undefined ? '/v1/agent/maintenance' : `/v1/agent/service/maintenance/${pathSegment(serviceId)}`
  await client.put(path, { enable: String(enable), reason })
}

/** Returns the target's instances, and whether ACLs may hide some of them. */
export async function localInstances({ client, serviceId }: Target) {
  const { body, hidden } = await getList<Record<string, AnyAgentServiceJson>>(client, '/v1/agent/services')
  const instances = Object.values(body).filter(({ ID }) => (serviceId ?? ID) === ID)
  if (serviceId === undefined) return { instances, isPartial: hidden !== undefined }
  const named = Object.values(body).find(({ Service }) => Service === serviceId)
  if (instances.length === 0 && (hidden === undefined || named !== undefined))
    throw new MusterError('CLI_UNKNOWN_SERVICE', `the agent has no service with the ID ${JSON.stringify(serviceId)}`, {
      hint: `"muster services" lists the IDs${named === undefined ? '' : `; one of that name is ${JSON.stringify(named.ID)}`}`,
    })
  return { instances, isPartial: instances.length === 0 }
}

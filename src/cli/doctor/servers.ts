import { fieldsOf, objectsOf } from '../../lib/data/plain-data.js'
import { printable } from '../../lib/text/printable.js'
import type { AgentContext, DoctorResult } from './types.js'

/** Longer than a server waits for another one. */
const timeoutMs = 5000

/** Reports the servers that are down. If no server responds, the agent has a problem that says so. */
export async function examineServers({ client, isReachable }: AgentContext): Promise<readonly DoctorResult[]> {
  if (!isReachable) return []
  const status = await client
    .get<unknown>('/v1/status/fleet', {}, AbortSignal.timeout(timeoutMs))
    .catch(() => undefined)
  const { Servers, Summary } = fieldsOf(status)
  if (objectsOf(fieldsOf(Servers).Unhealthy).length === 0) return []
  const remedy = 'start each server that is down; if one is lost for good, run "muster remove NAME" and replace it'
  return [{ topic: 'servers', state: 'warning', message: printable(String(fieldsOf(Summary).Servers)), remedy }]
}

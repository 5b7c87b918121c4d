import { jsonOf } from './response.js'
import type { AgentClient } from './types.js'
import type { MirrorStateJson } from '../model/api/operator.js'

/** Resolves with undefined for Consul. */
export async function readMirrorState(client: AgentClient): Promise<MirrorStateJson | undefined> {
  const response = await client.request('GET', '/v1/operator/mirror')
  if (response.status === 404) return undefined
  return jsonOf<MirrorStateJson>(response)
}

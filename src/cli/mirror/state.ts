import type { MirrorStateJson } from '../../model/api/operator.js'
import { unexpected, type ApiClient } from '../api/client.js'

/** Resolves with undefined for Consul. */
export async function readMirrorState(client: ApiClient): Promise<MirrorStateJson | undefined> {
  const response = await client.request('GET', '/v1/operator/mirror')
  if (response.status === 404) return undefined
  if (response.status !== 200) throw unexpected(response)
  return JSON.parse(response.body) as MirrorStateJson
}

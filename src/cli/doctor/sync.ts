import type { ApiClient } from '../api/client.js'
import { denialText, distinctDenials, readDenials } from '../services/sync-denials.js'
import type { DoctorResult } from './types.js'

const unchecked: DoctorResult = {
  topic: 'sync',
  state: 'warning',
  message: 'this token cannot see the problems of the agent, nor whether the servers deny its services',
  remedy:
    "run this command as root on the agent's machine without a token, or use -token-file with a token that may read the agent, its node and its services",
}

/** Reports the entries that the agent may not write to the catalog. */
export async function examineSync(client: ApiClient): Promise<readonly DoctorResult[]> {
  const denials = distinctDenials(await readDenials(client))
  if (denials.length === 0 && (await client.request('GET', '/v1/agent/self')).status === 403) return [unchecked]
  return denials.map(denial => ({
    topic: 'sync',
    // The servers register a member's node themselves, so only its metadata is missing.
    state: denial.Kind === 'node' ? 'warning' : 'bad',
    message: denialText(denial),
    remedy: denial.Fix,
  }))
}

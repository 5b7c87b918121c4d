import { denialText, distinctDenials, readDenials } from '../sync-denials.js'
import type { Finding, Patient } from './types.js'

/** Reports the entries that the agent may not write to the catalog. */
export async function examineSync({ client, answers }: Patient): Promise<readonly Finding[]> {
  if (!answers) return []
  return distinctDenials(await readDenials(client)).map(denial => ({
    topic: 'sync',
    // The servers register a member's node themselves, so only its metadata is missing.
    state: denial.Kind === 'node' ? 'warning' : 'bad',
    found: denialText(denial),
    remedy: denial.Fix,
  }))
}

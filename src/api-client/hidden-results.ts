// Tells a list that ACLs have emptied from one that is empty.
import { jsonOf } from './response.js'
import type { AgentResponse, AgentClient, ApiQuery } from './types.js'
import { mayBeFilteredHeader } from '../model/acl/filter-headers.js'

/** Returns why a successful read may lack entries, or undefined if it is complete. */
export function whyHidden({ headers }: Pick<AgentResponse, 'headers'>): string | undefined {
  const hint = headers['x-muster-hint']
  if (typeof hint === 'string') return hint
  if ('x-consul-results-filtered-by-acls' in headers) return 'ACLs hide entries from this token'
  if (mayBeFilteredHeader.toLowerCase() in headers) return 'ACLs may hide entries from a request without a token'
  return undefined
}

export interface Listing<Body> extends Pick<AgentResponse, 'headers'> {
  readonly body: Body
  /** The result of {@link whyHidden}. */
  readonly hidden: string | undefined
}

/**
 * Like {@link AgentClient.get}, but leaves it to the caller to report hidden entries.
 * @throws as {@link AgentClient.get}
 */
export async function getList<Body>(client: AgentClient, path: string, query: ApiQuery = {}): Promise<Listing<Body>> {
  const response = await client.request('GET', path, query)
  return { headers: response.headers, body: jsonOf<Body>(response), hidden: whyHidden(response) }
}

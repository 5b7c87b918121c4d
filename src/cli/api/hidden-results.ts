// Tells a list that ACLs have emptied from one that is empty.
import { mayBeFilteredHeader } from '../../model/acl/filter-headers.js'
import type { Io } from '../output/io.js'
import { unexpected, type AgentResponse, type ApiClient, type ApiQuery } from './client.js'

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
 * Like {@link ApiClient.get}, but leaves it to the caller to report hidden entries.
 * @throws as {@link ApiClient.get}
 */
export async function getList<Body>(client: ApiClient, path: string, query: ApiQuery = {}): Promise<Listing<Body>> {
  const response = await client.request('GET', path, query)
  if (response.status !== 200) throw unexpected(response)
  return { headers: response.headers, body: JSON.parse(response.body) as Body, hidden: whyHidden(response) }
}

/**
 * Explains an empty list on standard error.
 * @param absence what to print if ACLs are not the reason; false for nothing
 */
export function reportEmpty(io: Io, hidden: string | undefined, absence: string | false = false): void {
  if (hidden !== undefined) io.err(`Nothing is shown: ${hidden}\n`)
  else if (absence !== false) io.err(`${absence}\n`)
}

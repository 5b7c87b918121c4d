// What the servers know about the prepared query or the declared nodes behind a name.
import type { ApiQuery } from '../../api-client/types.js'
import type { ProblemJson } from '../../model/api/agent.js'
import type { PreparedQueryJson } from '../../model/api/data.js'
import type { DnsVerdictJson } from '../../model/api/dns.js'
import type { ApiClient } from '../api/client.js'
import { tryReadOrigins } from '../../api-client/origins.js'
import { optional } from './optional.js'
import { meansUnknownToken } from '../../model/api/error-texts.js'

/** An outage must not hold up the rest of the explanation. */
const timeoutMs = 2000

const queryName = (subject: string): string => subject.replace(/^_(.+)\._[^.]+$/, '$1')
const queryPath = (subject: string): string => `/v1/query/${encodeURIComponent(queryName(subject))}`

export async function readQuery(client: ApiClient, subject: string, query: ApiQuery = {}) {
  return (
    await optional<{ Query: PreparedQueryJson }>(client, `${queryPath(subject)}/explain`, { stale: '', ...query })
  )?.Query
}

/** DNS fails in the same way without a server as for a query whose token is gone. The API tells them apart. */
export async function withQueryToken(client: ApiClient, verdict: DnsVerdictJson): Promise<DnsVerdictJson> {
  if (verdict.Kind !== 'query' || verdict.Cause !== 'no-data') return verdict
  const response = await client
    .request('GET', `${queryPath(verdict.Subject)}/execute`, { stale: '' }, undefined, AbortSignal.timeout(timeoutMs))
    .catch(() => undefined)
  const isTokenGone = response?.status === 403 && meansUnknownToken(response.body)
  return isTokenGone ? { ...verdict, InDNS: false, Cause: 'query-token' } : verdict
}

/** Where the query is declared, and the problems of the query and of the nodes that declare `service`. */
export async function declarationNotes(
  client: ApiClient,
  { Kind, Subject, Datacenter }: DnsVerdictJson,
  service: string,
): Promise<readonly string[]> {
  const query = { stale: '', ...(Datacenter !== '' && { dc: Datacenter }) }
  const found = Kind === 'query' ? await readQuery(client, Subject, query) : undefined
  const [origins, ...problems] = await Promise.all([
    found && tryReadOrigins(client, 'query', { ...query, id: found.ID }),
    Kind === 'query' ? readProblems(client, { ...query, type: Kind, name: found?.Name ?? queryName(Subject) }) : [],
    Kind === 'node' ? readProblems(client, { ...query, type: Kind, name: Subject }) : [],
    service === '' ? [] : readProblems(client, { ...query, type: 'service', name: service }),
  ])
  return [
    ...Array.from(origins?.values() ?? [], origin => `the prepared query is declared at ${origin}`),
    ...problems
      .flat()
      // That depends on the agent that answers, so its verdict reports it.
      .filter(({ Code }) => Code !== 'declared-host-name')
      .map(({ Code, Subject: at, Cause, Remedy }) => `${at} ${Code}: ${Cause} (${Remedy})`),
  ]
}

/** Consul reports none. */
const readProblems = (client: ApiClient, query: ApiQuery): Promise<readonly ProblemJson[]> =>
  client.get<readonly ProblemJson[]>('/v1/declared/problems', query, AbortSignal.timeout(timeoutMs)).catch(() => [])

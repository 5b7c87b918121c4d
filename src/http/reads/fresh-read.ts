import type { Topic } from '../../catalog/index.js'
import { builtResponse, type ApiResponse } from '../response/api-response.js'
import type { HeaderList } from '../header-list.js'
import type { RouteDeps } from '../deps.js'
import type { JsonList } from '../response/body-serializer.js'
import { builtJson } from './reads.js'
import { cacheHeaders } from './cache-headers.js'
import { readOptionsOf } from './read-options.js'
import type { ApiRequest } from '../route.js'

/** The members of a JSON object, and related response headers. */
export interface FreshBody {
  readonly members: string | Required<JsonList>
  readonly headers?: HeaderList
}

/**
 * Handles a read whose result differs each time, so it is not cached. Waits for the requested
 * consistency, builds the response and appends the query metadata to its members.
 * @param topic what `?index` blocks on; without it, the read never blocks
 * @throws MusterError 400 for invalid parameters, and whatever `build` throws
 */
export async function freshRead(
  { catalog, settings, membership, lastContact, reads }: RouteDeps,
  request: ApiRequest,
  build: () => FreshBody | Promise<FreshBody>,
  topic?: Topic,
): Promise<ApiResponse> {
  const options = readOptionsOf({ settings, lastContact }, request)
  const { consistency, cached } = options
  if (consistency !== 'stale') await catalog.barrier({ requireQuorum: consistency === 'consistent' })
  if (topic !== undefined && options.index > 0) await reads.block(request, topic, options)
  const index = topic && Math.max(1, topic.index)
  const { members, headers: extraHeaders = [] } = await build()
  const queryMeta = {
    Index: index ?? catalog.revision,
    LastContact: lastContact(),
    KnownLeader: membership.leader() !== '' && lastContact() === 0,
    ConsistencyLevel: consistency,
    NotModified: false,
    Backend: 0,
  }
  const headers: HeaderList = [
    'X-Consul-Index',
    String(queryMeta.Index),
    'X-Consul-Knownleader',
    String(queryMeta.KnownLeader),
    'X-Consul-Lastcontact',
    String(queryMeta.LastContact),
    'X-Consul-Effective-Consistency',
    consistency,
    'X-Consul-Query-Backend',
    'blocking-query',
    ...cacheHeaders(cached ? 'HIT' : undefined, queryMeta.LastContact),
    ...extraHeaders,
  ]
  const suffix = `,${JSON.stringify(queryMeta).slice(1)}`
  const content =
    typeof members === 'string'
      ? builtJson(`{${members}${suffix}`)
      : { ...members, before: `{${members.before}`, after: members.after + suffix }
  return builtResponse(await reads.serialize(request, content), headers)
}

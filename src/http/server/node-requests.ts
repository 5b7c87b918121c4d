import type { InternalResponse } from '../../cluster/rpc/index.js'
import { MusterError } from '../../lib/errors.js'
import { secretOf, type Callers } from '../access/caller.js'
import { agentHeader, consulVersionHeader, type Forwarding } from '../middleware/forwarding.js'
import { aborted } from '../request/aborted.js'
import { empty, headerText, hintHeaders, plainText, text, type ApiResponse } from '../response/api-response.js'
import type { RequestContext } from './request-context.js'

/*
 * Requests for the agent of another node (`?node=`). That machine may be in hostile hands, so this agent builds
 * its own request and response instead of relaying them. The other machine gets no token or cookie, and cannot redirect
 * the caller or make a browser run a script.
 */

/** @throws MusterError 404 if the node has no live agent, 500 if it is unreachable, and like `NodeAgent.credentials` */
export async function requestFromNode(
  { owner }: Forwarding,
  { defaultToken }: Pick<Callers, 'defaultToken'>,
  { exchange, parsed, operation, rest }: RequestContext,
): Promise<ApiResponse> {
  const { query, url, prepared } = parsed
  const node = query.first('node')
  const agent = await owner?.(node)
  if (agent === undefined)
    throw new MusterError('CLUSTER_UNKNOWN_MEMBER', `no live agent found for node "${node}"`, {
      status: 404,
      hint: 'run muster members to list the known nodes',
    })
  const secret = secretOf(query, exchange.header) || defaultToken
  const { nodeName, consulVersion } = prepared.settings
  const headers = [agentHeader, headerText(nodeName), consulVersionHeader, consulVersion]
  headers.push(...prepared.guards.denyHeaders(exchange.client))
  if (exchange.client !== undefined) headers.push('x-forwarded-for', exchange.client)
  const method = exchange.method === 'PUT' ? 'PUT' : 'GET'
  const disconnected = new AbortController()
  parsed.abortSignal().addEventListener('abort', () => {
    disconnected.abort()
  })

  const send = async (parameters: readonly string[]): Promise<InternalResponse> => {
    const search = new URLSearchParams(
      parameters.filter(name => query.has(name)).map((name): [string, string] => [name, query.first(name)]),
    )
    const request = { method, target: `${url.split('?')[0] ?? ''}?${search.toString()}` } as const
    const credentials = await agent.credentials(secret, request, rest)
    const response = await (credentials
      && agent.route
        .request({ ...request, headers: [...headers, ...credentials] }, disconnected.signal)
        .catch((error: unknown) => {
          throw disconnected.signal.aborted ? aborted('the client has disconnected') : error
        }))
    if (response === undefined || (response.status !== 200 && response.status < 400))
      throw new MusterError('CLUSTER_UNREACHABLE', `the agent of node "${node}" cannot be reached`)
    return response
  }
  const declared = ['node', 'pretty', ...Object.keys(operation.parameters ?? {})]
  const response = await send(declared)
  // The token may have been revoked while a blocking query waited, so the result is read with a new decision.
  const hasWaited = method === 'GET' && secret !== '' && query.first('hash') !== '' && response.status === 200
  return rebuilt(hasWaited ? await send(declared.filter(name => name !== 'hash')) : response)
}

function rebuilt({ status, body, hint, warning, contentHash }: InternalResponse): ApiResponse {
  const headers = [
    ...['X-Content-Type-Options', 'nosniff'],
    ...hintHeaders(hint),
    ...(warning === undefined ? [] : ['X-Muster-Warning', headerText(warning)]),
    ...(contentHash === undefined ? [] : ['X-Consul-Contenthash', headerText(contentHash)]),
  ]
  return body === ''
    ? empty(status, headers)
    : text(body, status, headers, status === 200 ? 'application/json' : plainText)
}

import { joinTokenStatus, putJoinToken, revokeJoinToken } from '../../../acl/store/index.js'
import { declaredLocation, type JoinToken } from '../../../catalog/index.js'
import { MusterError } from '../../../lib/errors.js'
import { formatDuration, hours } from '../../../lib/time/duration.js'
import { boolean, integer, list, string } from '../../../lib/json/decoders.js'
import { formatJoinString, joinSecretHash, joinTokenId, newJoinSecret } from '../../../model/acl/join-string.js'
import type { CreatedJoinTokenJson, JoinTokenJson } from '../../../model/api/acl.js'
import type { RouteDeps } from '../../deps.js'
import { required } from '../../reads/selection.js'
import { duration } from '../../request/acl-bodies.js'
import { decodeBody, struct, type DecodedFields } from '../../request/decode.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { ApiRequest, Route } from '../../route.js'
import { aclEndpoint } from './endpoint.js'

const fields = {
  Description: string,
  Server: boolean,
  TTL: duration,
  Uses: integer,
  Node: string,
  NodePrefix: string,
  Services: list(string),
  Ephemeral: boolean,
}

/** A server's token yields the encryption key. */
const serverTokenLimits = { ttl: hours(24), uses: 9 }
const maxDescriptionLength = 256

/** `/v1/acl/join-tokens` and `/v1/acl/join-token`. */
export const aclJoinTokenRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/acl/join-tokens',
    accepts: 'forwarded',
    GET: {
      summary: 'List join tokens',
      details: '`Status` is `valid`, `expired`, `used-up` or `key-rotated`. The servers do not store the strings.',
      ...aclEndpoint(deps, 'acl:read', async () => {
        await deps.catalog.barrier()
        const oldestFirst = deps.catalog.joinTokens.all().toSorted((a, b) => a.createTime - b.createTime)
        return json(oldestFirst.map(token => joinTokenJson(deps, token)))
      }),
    },
  },
  {
    path: '/v1/acl/join-token',
    accepts: 'forwarded',
    PUT: {
      summary: 'Create a join token',
      details: 'Only this response has the string, as `Token`. The status is 409 unless encryption is enabled.',
      body: '`Server`, `TTL`, `Uses`, `Node`, `NodePrefix`, `Services`, `Ephemeral` and `Description`, like the flags of `muster join-token create`.',
      ...aclEndpoint(deps, 'acl:write', ({ request }) => create(deps, request)),
    },
  },
  {
    path: '/v1/acl/join-token/*',
    accepts: 'forwarded',
    secretRest: true,
    DELETE: {
      summary: 'Revoke a join token',
      details: 'The machines that it has enrolled retain their tokens.',
      ...aclEndpoint(deps, 'acl:write', ({ request }) => revoke(deps, request)),
    },
  },
]

const invalid = (message: string, hint?: string): MusterError =>
  new MusterError('JOIN_TOKEN_INVALID', message, { status: 400, hint })

/** 0 means no limit. */
function limitsOf(body: DecodedFields<typeof fields>): { readonly ttl: number; readonly uses: number } {
  const { Server = false, Node = '', TTL: ttl = hours(Server ? 1 : 24), Uses: uses = Server || Node ? 1 : 0 } = body
  if (ttl < 0) throw invalid('the TTL must not be negative')
  if (!Server) return { ttl, uses }
  const { ttl: maxTtl, uses: maxUses } = serverTokenLimits
  const hint = 'it is as powerful as the encryption key, so create one when a server needs it'
  if (ttl === 0 || ttl > maxTtl) throw invalid(`a server's token must expire within ${formatDuration(maxTtl)}`, hint)
  if (uses === 0 || uses > maxUses) throw invalid(`a server's token must have 1 to ${maxUses} uses`, hint)
  if (body.Ephemeral === true) throw invalid('a server cannot be ephemeral')
  return { ttl, uses }
}

async function create(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { catalog, joinTokens: issuer, clock } = deps
  const body = decodeBody(request.body, struct(fields))
  const { Description: description = '', Server: server = false, Ephemeral: ephemeral = false } = body
  const { Node: node = '', NodePrefix: nodePrefix = '', Services: services = [] } = body
  const { ttl, uses } = limitsOf(body)
  if (description.length > maxDescriptionLength)
    throw invalid(`the description must have at most ${maxDescriptionLength} characters`)
  if (issuer === undefined) throw invalid('only a server creates join tokens')
  const { ca, addresses } = issuer.prepare()
  const secret = newJoinSecret()
  const now = clock.now()
  const id = joinTokenId(secret)
  const scope = { node, nodePrefix, services, ephemeral, uses, ...(ttl > 0 && { expirationTime: now + ttl }) }
  await catalog.execute(
    putJoinToken({ id, hash: joinSecretHash(secret), ca, description, server, ...scope }, now),
    request.cause,
  )
  const token = catalog.joinTokens.get(id)
  if (token === undefined) throw new MusterError('ACL_GONE', 'the join token was revoked as soon as it was created')
  return json({
    ...joinTokenJson(deps, token),
    Token: formatJoinString({ server, ca, secret, addresses }),
  } satisfies CreatedJoinTokenJson)
}

async function revoke({ catalog }: RouteDeps, { rest, cause }: ApiRequest): Promise<ApiResponse> {
  if ((await catalog.execute(revokeJoinToken(required(rest, 'Missing join token ID')), cause)).result) return json(true)
  throw new MusterError('JOIN_TOKEN_UNKNOWN', 'there is no join token with this ID', {
    status: 404,
    hint: '"muster join-token list" shows the IDs',
  })
}

function joinTokenJson({ catalog, joinTokens, clock }: RouteDeps, token: JoinToken): JoinTokenJson {
  const { id, expirationTime } = token
  const location = declaredLocation(catalog, 'join-token', id)
  return {
    ID: id,
    Description: token.description,
    Status: joinTokenStatus(token, joinTokens?.ca(), clock.now()),
    Server: token.server,
    Node: token.node,
    NodePrefix: token.nodePrefix,
    Services: token.services,
    Ephemeral: token.ephemeral,
    Uses: token.uses,
    Used: token.used,
    CreateTime: new Date(token.createTime).toISOString(),
    ...(expirationTime !== undefined && { ExpirationTime: new Date(expirationTime).toISOString() }),
    ...(location !== undefined && { Origin: location }),
  }
}

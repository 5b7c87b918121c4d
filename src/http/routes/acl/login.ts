import { createLoginToken, logout } from '../../../acl/store/index.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { readLogin } from '../../request/acl-bodies.js'
import type { Route } from '../../route.js'
import { aclEndpoint, type AclCall } from './endpoint.js'
import { newTokenIds, writeToken } from './objects.js'

/** Large enough for a bearer token and the login's metadata. */
const loginLimit = (): number => 128 * 1024

/** `/v1/acl/login` and `/v1/acl/logout`. */
export const aclLoginRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/acl/login',
    accepts: 'forwarded',
    bodyLimit: loginLimit,
    POST: {
      summary: 'Exchange an identity for a token',
      body: '`AuthMethod` and `BearerToken`, with `Meta` for the description.',
      ...aclEndpoint(deps, 'nothing', call => login(deps, call), 'logins'),
    },
  },
  {
    path: '/v1/acl/logout',
    accepts: 'forwarded',
    POST: {
      summary: 'Delete the token of a login',
      ...aclEndpoint(
        deps,
        'token',
        async ({ secret, request }) =>
          json((await deps.catalog.execute(logout(secret, deps.clock.now()), request.cause)).result),
        'ownToken',
      ),
    },
  },
]

async function login({ catalog, clock }: RouteDeps, { request, logins }: AclCall): Promise<ApiResponse> {
  const bound = await logins.login(readLogin(request.body))
  return json(await writeToken(catalog, request, createLoginToken(bound, newTokenIds(), clock.now())))
}

import type { JwtConfig, KeySource } from '../../policy/index.js'
import { errorMessage } from '../../lib/errors.js'
import { assertClaims, assertIssuedClaims } from './claims.js'
import { identityOfClaims } from './claim-mappings.js'
import { discover } from './discovery.js'
import type { ProviderFetch } from './fetch.js'
import type { VerifiedIdentity } from './identity.js'
import type { KeySets } from './key-sets.js'
import { invalidLoginConfig, loginFailed } from './errors.js'
import { isSignedByAny, readSignedToken, type SignedToken } from './signature.js'

export interface JwtDeps {
  readonly providerFetch: ProviderFetch
  readonly keySets: KeySets
  /** Epoch milliseconds. */
  readonly now: () => number
  readonly closing: AbortSignal
}

type RemoteKeySource = Exclude<KeySource, { from: 'config' }>

/**
 * Verifies a JWT and returns its identity.
 * @throws MusterError ACL_LOGIN_FAILED with Consul's message
 */
export async function identifyByJwt(bearer: string, config: JwtConfig, deps: JwtDeps): Promise<VerifiedIdentity> {
  if (bearer === '') throw loginFailed('missing jwt')
  const token = readSignedToken(bearer)
  if (typeof token === 'string') throw loginFailed(`error parsing token: ${token}`)
  await (config.source.from === 'discovery'
    ? assertIssued(token, config, config.source, deps)
    : assertSigned(token, config, config.source, deps))
  return identityOfClaims(token.claims, config)
}

async function assertSigned(
  token: SignedToken,
  config: JwtConfig,
  source: Exclude<KeySource, { from: 'discovery' }>,
  { keySets, now }: JwtDeps,
): Promise<void> {
  if (source.from === 'config') {
    if (!(await isSignedByAny(token, source.keys)))
      throw loginFailed('no known key successfully validated the token signature')
  } else {
    const isSigned = await withErrorPrefix('error verifying token: fetching keys oidc', keySets.isSigned(token, source))
    if (!isSigned) throw loginFailed('error verifying token: failed to verify id token signature')
  }
  assertClaims(token.claims, config, now())
}

async function assertIssued(
  token: SignedToken,
  config: JwtConfig,
  source: RemoteKeySource,
  { providerFetch, keySets, now, closing }: JwtDeps,
): Promise<void> {
  const prefix = 'error validating signature'
  const provider = await withErrorPrefix(prefix, discover(providerFetch, source, closing))
  if (!config.algorithms.includes(token.algorithm))
    throw loginFailed(
      `${prefix}: oidc: id token signed with unsupported algorithm, expected ${JSON.stringify(config.algorithms)} got ${JSON.stringify(token.algorithm)}`,
    )
  if (!(await withErrorPrefix(prefix, keySets.isSigned(token, provider.keys))))
    throw loginFailed(`${prefix}: failed to verify signature: failed to verify id token signature`)
  assertIssuedClaims(token.claims, config, provider.issuer, now())
}

/**
 * Checks that the method's JWKS or discovery URL is reachable, as Consul does before saving an auth method.
 * @throws MusterError ACL_INVALID
 */
export async function assertJwtSourceReachable(
  { source }: JwtConfig,
  { providerFetch, keySets, closing }: JwtDeps,
): Promise<void> {
  if (source.from === 'config') return
  try {
    await (source.from === 'jwks' ? keySets.fetch(source) : discover(providerFetch, source, closing))
  } catch (error) {
    const checked = source.from === 'jwks' ? 'JWKSURL: fetching keys oidc' : 'OIDCDiscoveryURL'
    throw invalidLoginConfig(`Invalid Auth Method: error checking ${checked}: ${errorMessage(error)}`, {
      hint: `this server has to be able to reach ${source.url}`,
      cause: error,
    })
  }
}

async function withErrorPrefix<Value>(prefix: string, response: Promise<Value>): Promise<Value> {
  try {
    return await response
  } catch (error) {
    throw loginFailed(`${prefix}: ${errorMessage(error)}`, { cause: error })
  }
}

import type { JwtConfig } from '../../policy/index.js'
import type { Fields } from '../../lib/data/plain-data.js'
import { loginFailed } from './errors.js'

type Leeways = Pick<JwtConfig, 'expirationLeeway' | 'notBeforeLeeway' | 'clockSkewLeeway'>
type Bounds = Leeways & Pick<JwtConfig, 'boundIssuer' | 'boundAudiences'>

/**
 * Validates the times, issuer and audience of a token whose signature is already verified.
 * @param now epoch milliseconds
 * @throws MusterError ACL_LOGIN_FAILED with Consul's message
 */
export function assertClaims(claims: Fields, bounds: Bounds, now: number): void {
  assertTimes(claims, bounds, now)
  assertAudience(audienceOf(claims), bounds.boundAudiences, true)
}

function assertTimes(claims: Fields, bounds: Omit<Bounds, 'boundAudiences'>, now: number): void {
  const times = timesOf(claims, bounds)
  if (bounds.boundIssuer !== '' && claims.iss !== bounds.boundIssuer) throw invalidClaims('invalid issuer claim (iss)')
  const skew = bounds.clockSkewLeeway
  if (now + skew < times.notBefore) throw invalidClaims('token not valid yet (nbf)')
  if (now - skew > times.expiry) throw invalidClaims('token is expired (exp)')
  if (now + skew < times.issuedAt) throw invalidClaims('token issued in the future (iat)')
}

/**
 * Like {@link assertClaims}, for a token from an OIDC provider.
 * @param issuer the provider's issuer, which `iss` must match
 * @throws MusterError ACL_LOGIN_FAILED
 */
export function assertIssuedClaims(claims: Fields, bounds: Bounds, issuer: string, now: number): void {
  if (claims.iss !== issuer)
    throw loginFailed(
      `error validating signature: oidc: id token issued by a different provider, expected ${JSON.stringify(issuer)} got ${JSON.stringify(claims.iss ?? '')}`,
    )
  assertTimes(claims, bounds, now)
  assertAudience(audienceOf(claims), bounds.boundAudiences, false)
}

interface Times {
  readonly issuedAt: number
  readonly notBefore: number
  readonly expiry: number
}

/** Returns the token's times in epoch milliseconds, deriving missing ones from the others. */
function timesOf(claims: Fields, { expirationLeeway, notBeforeLeeway }: Leeways): Times {
  const issuedAt = timeOf(claims, 'iat')
  const notBefore = timeOf(claims, 'nbf')
  const expiry = timeOf(claims, 'exp')
  if (issuedAt === 0 && notBefore === 0 && expiry === 0)
    throw loginFailed('no issue time, notbefore, or expiration time encoded in token')
  const until = expiry === 0 ? Math.max(issuedAt, notBefore) + expirationLeeway : expiry
  const from = notBefore !== 0 ? notBefore : issuedAt !== 0 ? issuedAt : until - notBeforeLeeway
  return { issuedAt, notBefore: from, expiry: until }
}

/** Converts a time claim from seconds to milliseconds; 0 if it is absent. */
function timeOf(claims: Fields, name: string): number {
  const value = claims[name] ?? 0
  if (typeof value !== 'number' || !Number.isFinite(value))
    throw loginFailed(`error parsing token: its claim '${name}' is not a number of seconds`)
  return value * 1000
}

function audienceOf({ aud }: Fields): readonly unknown[] {
  if (aud === undefined || aud === null) return []
  return Array.isArray(aud) ? aud : [aud]
}

function assertAudience(audience: readonly unknown[], bound: readonly string[], mustBeBound: boolean): void {
  if (bound.length === 0 && audience.length > 0 && mustBeBound)
    throw loginFailed('error validating claims: audience claim found in JWT but no audiences are bound')
  if (bound.length > 0 && !bound.some(one => audience.includes(one)))
    throw loginFailed('error validating claims: aud claim does not match any bound audience')
}

const invalidClaims = (what: string): Error =>
  loginFailed(`error validating claims: square/go-jose/jwt: validation failed, ${what}`)

import type { KeyObject } from 'node:crypto'
import { milliseconds, seconds, type Duration } from '../../lib/time/duration.js'
import { assertCertificates, readPublicKey } from './certificates.js'
import { AuthConfigReader, invalidConfig, type RawAuthConfig } from './config-reader.js'

/** Source of the keys that verify bearer tokens. `caCert` is PEM, or '' for the system's root CAs. */
export type KeySource =
  | { readonly from: 'config'; readonly keys: readonly KeyObject[] }
  | { readonly from: 'jwks' | 'discovery'; readonly url: string; readonly caCert: string }

/** How a `jwt` auth method validates bearer tokens and maps their claims. */
export interface JwtConfig {
  readonly type: 'jwt'
  readonly source: KeySource
  readonly boundAudiences: readonly string[]
  /** '' accepts any issuer. */
  readonly boundIssuer: string
  readonly algorithms: readonly string[]
  /** Maps claims to value names. */
  readonly claims: ReadonlyMap<string, string>
  /** Maps claims to list names. */
  readonly listClaims: ReadonlyMap<string, string>
  /** Used to derive the expiration and not-before times of a token that lacks them. */
  readonly expirationLeeway: Duration
  readonly notBeforeLeeway: Duration
  /** Allowed clock skew. */
  readonly clockSkewLeeway: Duration
}

const keys = [
  'JWTValidationPubKeys',
  'JWKSURL',
  'JWKSCACert',
  'OIDCDiscoveryURL',
  'OIDCDiscoveryCACert',
  'BoundAudiences',
  'BoundIssuer',
  'JWTSupportedAlgs',
  'ClaimMappings',
  'ListClaimMappings',
  'ExpirationLeeway',
  'NotBeforeLeeway',
  'ClockSkewLeeway',
]

const algorithms: readonly string[] = ['RS', 'ES', 'PS'].flatMap(kind => ['256', '384', '512'].map(size => kind + size))

/** Defaults for times that a token does not contain. */
const defaultLeeway = seconds(150)
const defaultClockSkew = seconds(60)

/**
 * Parses the config of a `jwt` auth method. Does not check that its URLs are reachable.
 * @throws MusterError ACL_INVALID with Consul's message
 */
export function readJwtConfig(config: RawAuthConfig): JwtConfig {
  const reader = new AuthConfigReader(config, keys)
  const source = sourceOf(reader)
  const supported = reader.texts('JWTSupportedAlgs')
  const unsupported = supported.find(algorithm => !algorithms.includes(algorithm))
  if (unsupported !== undefined) throw invalidConfig(`Invalid supported algorithm: ${unsupported}`)
  return {
    type: 'jwt',
    source,
    boundAudiences: reader.texts('BoundAudiences'),
    boundIssuer: reader.text('BoundIssuer'),
    algorithms: supported.length === 0 ? ['RS256'] : supported,
    claims: mappings(reader, 'ClaimMappings'),
    listClaims: mappings(reader, 'ListClaimMappings'),
    expirationLeeway: leeway(reader.nanoseconds('ExpirationLeeway'), defaultLeeway),
    notBeforeLeeway: leeway(reader.nanoseconds('NotBeforeLeeway'), defaultLeeway),
    clockSkewLeeway: leeway(reader.nanoseconds('ClockSkewLeeway'), defaultClockSkew),
  }
}

function sourceOf(reader: AuthConfigReader): KeySource {
  const publicKeys = reader.texts('JWTValidationPubKeys')
  const jwks = reader.text('JWKSURL')
  const discovery = reader.text('OIDCDiscoveryURL')
  if ([publicKeys.length > 0, jwks !== '', discovery !== ''].filter(Boolean).length !== 1)
    throw invalidConfig(
      `exactly one of 'JWTValidationPubKeys', 'JWKSURL', or 'OIDCDiscoveryURL' must be set for type "jwt"`,
    )
  const jwksCert = certificatesFor(reader, 'JWKSURL', 'JWKSCACert')
  const discoveryCert = certificatesFor(reader, 'OIDCDiscoveryURL', 'OIDCDiscoveryCACert')
  if (jwks !== '') return { from: 'jwks', url: jwks, caCert: jwksCert }
  if (discovery !== '') return { from: 'discovery', url: discovery, caCert: discoveryCert }
  return { from: 'config', keys: publicKeys.map(readPublicKey) }
}

function certificatesFor(reader: AuthConfigReader, url: string, key: string): string {
  const pem = reader.text(key)
  if (pem === '') return ''
  if (reader.text(url) === '') throw invalidConfig(`'${key}' should not be set unless '${url}' is set`)
  assertCertificates(key, pem)
  return pem
}

/** Rejects two claims that map to the same name. */
function mappings(reader: AuthConfigReader, key: string): ReadonlyMap<string, string> {
  const map = reader.textMap(key)
  const names = [...map.values()]
  const duplicate = names.find((name, i) => names.indexOf(name) !== i)
  if (duplicate !== undefined)
    throw invalidConfig(`${key} contains multiple mappings for key ${JSON.stringify(duplicate)}`)
  return map
}

const leeway = (configured: Duration, fallback: Duration): Duration =>
  configured === 0 ? fallback : milliseconds(Math.max(configured, 0))

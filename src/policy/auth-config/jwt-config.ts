import type { KeyObject } from 'node:crypto'
import { milliseconds, seconds, type Duration } from '../../lib/time/duration.js'
import type { DecodedObject } from '../../lib/json/decoders.js'
import { assertCertificates, readPublicKey } from './certificates.js'
import { decodeConfig, invalidConfig, nanoseconds, text, textMap, texts, type RawAuthConfig } from './config-reader.js'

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

const fields = {
  JWTValidationPubKeys: texts,
  JWKSURL: text,
  JWKSCACert: text,
  OIDCDiscoveryURL: text,
  OIDCDiscoveryCACert: text,
  JWTSupportedAlgs: texts,
  BoundAudiences: texts,
  BoundIssuer: text,
  ClaimMappings: textMap,
  ListClaimMappings: textMap,
  ExpirationLeeway: nanoseconds,
  NotBeforeLeeway: nanoseconds,
  ClockSkewLeeway: nanoseconds,
}
type WrittenConfig = DecodedObject<typeof fields>

const algorithms: readonly string[] = ['RS', 'ES', 'PS'].flatMap(kind => ['256', '384', '512'].map(size => kind + size))

/** Defaults for times that a token does not contain. */
const defaultLeeway = seconds(150)
const defaultClockSkew = seconds(60)

/**
 * Parses the config of a `jwt` auth method. Does not check that its URLs are reachable.
 * @throws MusterError ACL_INVALID with Consul's message
 */
export function readJwtConfig(config: RawAuthConfig): JwtConfig {
  const written = decodeConfig(config, fields)
  const source = sourceOf(written)
  const supported = written.JWTSupportedAlgs
  const unsupported = supported.find(algorithm => !algorithms.includes(algorithm))
  if (unsupported !== undefined) throw invalidConfig(`Invalid supported algorithm: ${unsupported}`)
  return {
    type: 'jwt',
    source,
    boundAudiences: written.BoundAudiences,
    boundIssuer: written.BoundIssuer,
    algorithms: supported.length === 0 ? ['RS256'] : supported,
    claims: mappings(written, 'ClaimMappings'),
    listClaims: mappings(written, 'ListClaimMappings'),
    expirationLeeway: leeway(written.ExpirationLeeway, defaultLeeway),
    notBeforeLeeway: leeway(written.NotBeforeLeeway, defaultLeeway),
    clockSkewLeeway: leeway(written.ClockSkewLeeway, defaultClockSkew),
  }
}

function sourceOf(written: WrittenConfig): KeySource {
  const publicKeys = written.JWTValidationPubKeys
  const jwks = written.JWKSURL
  const discovery = written.OIDCDiscoveryURL
  if ([publicKeys.length > 0, jwks !== '', discovery !== ''].filter(Boolean).length !== 1)
    throw invalidConfig(
      `exactly one of 'JWTValidationPubKeys', 'JWKSURL', or 'OIDCDiscoveryURL' must be set for type "jwt"`,
    )
  const jwksCert = certificatesFor(written, 'JWKSURL', 'JWKSCACert')
  const discoveryCert = certificatesFor(written, 'OIDCDiscoveryURL', 'OIDCDiscoveryCACert')
  if (jwks !== '') return { from: 'jwks', url: jwks, caCert: jwksCert }
  if (discovery !== '') return { from: 'discovery', url: discovery, caCert: discoveryCert }
  return { from: 'config', keys: publicKeys.map(readPublicKey) }
}

function certificatesFor(
  written: WrittenConfig,
  url: 'JWKSURL' | 'OIDCDiscoveryURL',
  key: 'JWKSCACert' | 'OIDCDiscoveryCACert',
): string {
  const pem = written[key]
  if (pem === '') return ''
  if (written[url] === '') throw invalidConfig(`'${key}' should not be set unless '${url}' is set`)
  assertCertificates(key, pem)
  return pem
}

/** Rejects two claims that map to the same name. */
function mappings(written: WrittenConfig, key: 'ClaimMappings' | 'ListClaimMappings'): ReadonlyMap<string, string> {
  const map = new Map(Object.entries<string>(written[key]))
  const names = [...map.values()]
  const duplicate = names.find((name, i) => names.indexOf(name) !== i)
  if (duplicate !== undefined)
    throw invalidConfig(`${key} contains multiple mappings for key ${JSON.stringify(duplicate)}`)
  return map
}

const leeway = (configured: Duration, fallback: Duration): Duration =>
  configured === 0 ? fallback : milliseconds(Math.max(configured, 0))

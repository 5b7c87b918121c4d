import { assertCertificates } from './certificates.js'
import { decodeConfig, invalidConfig, text, type RawAuthConfig } from './config-reader.js'
import { tryParseJson } from '../../lib/data/plain-data.js'

/** How to reach the Kubernetes API server that verifies bearer tokens. */
export interface KubernetesConfig {
  readonly type: 'kubernetes'
  readonly host: string
  readonly caCert: string
  /** Authenticates requests to the API server. */
  readonly serviceAccountJwt: string
}

/**
 * Parses the config of a `kubernetes` auth method.
 * @throws MusterError ACL_INVALID with Consul's message
 */
export function readKubernetesConfig(config: RawAuthConfig): KubernetesConfig {
  const written = decodeConfig(config, { Host: text, CACert: text, ServiceAccountJWT: text })
  const host = required(written, 'Host')
  const caCert = required(written, 'CACert')
  assertCertificates('CACert', caCert)
  const serviceAccountJwt = required(written, 'ServiceAccountJWT')
  assertJwt(serviceAccountJwt)
  return { type: 'kubernetes', host, caCert, serviceAccountJwt }
}

function required<Key extends string>(written: Readonly<Record<Key, string>>, key: Key): string {
  const value = written[key]
  if (value === '') throw invalidConfig(`Config.${key} is required`)
  return value
}

/** Checks only the format. Kubernetes decides whether the token is valid. */
function assertJwt(token: string): void {
  const invalid = 'Config.ServiceAccountJWT is not a valid JWT'
  const parts = token.split('.')
  if (parts.length !== 3) throw invalidConfig(`${invalid}: square/go-jose: compact JWS format must have three parts`)
  if (tryParseJson(Buffer.from(parts[0] ?? '', 'base64url').toString()) === undefined)
    throw invalidConfig(`${invalid}: its header is not JSON`)
}

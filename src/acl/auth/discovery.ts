import { tryParseObject } from '../../lib/data/plain-data.js'
import type { ProviderFetch } from './fetch.js'
import type { KeySetLocation } from './key-sets.js'
import { maxQuoted, providerError } from './errors.js'

export interface OidcProvider {
  readonly issuer: string
  readonly keys: KeySetLocation
}

/**
 * Fetches an OIDC provider's discovery document. The issuer in it must equal `url`.
 * @throws MusterError ACL_LOGIN_UNANSWERED
 */
export async function discover(
  providerFetch: ProviderFetch,
  { url, caCert }: KeySetLocation,
  closing: AbortSignal,
): Promise<OidcProvider> {
  const reply = await providerFetch(
    { url: `${url.replace(/\/$/, '')}/.well-known/openid-configuration`, caCert },
    closing,
  )
  const excerpt = reply.text.slice(0, maxQuoted)
  if (reply.status !== 200) throw providerError(`${reply.statusLine}: ${excerpt}`)
  const { issuer, jwks_uri: keysUrl } = tryParseObject(reply.text) ?? {}
  if (typeof issuer !== 'string' || typeof keysUrl !== 'string')
    throw providerError(`oidc: failed to decode provider discovery object: it has no issuer and jwks_uri: ${excerpt}`)
  if (issuer !== url)
    throw providerError(
      `oidc: issuer did not match the issuer returned by provider, expected ${JSON.stringify(url)} got ${JSON.stringify(issuer)}`,
    )
  return { issuer, keys: { url: keysUrl, caCert } }
}

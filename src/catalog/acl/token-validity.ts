import type { CatalogReads } from '../api.js'
import type { TokenData } from './types.js'

/**
 * Whether a token is valid: it has not expired, and the auth method instance that issued it still exists. Invalid
 * tokens are deleted shortly afterward. Tokens from an auth method of the primary datacenter are deleted by the
 * primary.
 * @param now Unix milliseconds
 */
export const isLive = (
  { authMethods }: Pick<CatalogReads, 'authMethods'>,
  { expirationTime, login }: TokenData,
  now: number,
): boolean =>
  (expirationTime === undefined || expirationTime > now)
  && (login === undefined || login.instance === '' || authMethods.get(login.method)?.instance === login.instance)

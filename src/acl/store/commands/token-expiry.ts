import { laterVersionHint } from '../../../consul-version.js'
import { minTokenLifetime } from '../../../policy/index.js'
import { formatDuration, milliseconds, type Duration } from '../../../lib/time/duration.js'
import { invalidAcl } from '../../../catalog/acl/names.js'

/** A token's expiry as a TTL or a time in Unix milliseconds. With neither, it never expires. */
export interface ExpiryRequest {
  readonly expirationTtl?: Duration
  readonly expirationTime?: number
}

/**
 * Returns the expiration time of a token created at `now`.
 * @throws MusterError ACL_INVALID with Consul's message
 */
export function expiryOf(
  { expirationTtl, expirationTime }: ExpiryRequest,
  now: number,
  maxLifetime = Infinity,
): number | undefined {
  const ttl = expirationTtl === undefined || expirationTtl === 0 ? undefined : expirationTtl
  if (ttl !== undefined && ttl < 0) throw invalidAcl(`Token Expiration TTL '${formatDuration(ttl)}' should be > 0`)
  if (ttl !== undefined && expirationTime !== undefined)
    throw invalidAcl('Token Expiration TTL and Expiration Time cannot both be set')
  const at = ttl === undefined ? expirationTime : now + ttl
  if (at === undefined) return undefined
  if (at < now) throw invalidAcl('ExpirationTime cannot be before CreateTime')
  const lifetime = milliseconds(at - now)
  if (lifetime > maxLifetime) throw outOfBounds('more', milliseconds(maxLifetime), lifetime)
  if (lifetime < minTokenLifetime) throw outOfBounds('less', minTokenLifetime, lifetime)
  return at
}

/** @throws MusterError ACL_INVALID with Consul's message if an auth method's `MaxTokenTTL` is out of range */
export function assertMaxTokenTtl(ttl: Duration, maxLifetime: number): void {
  const named = `MaxTokenTTL ${formatDuration(ttl)} cannot be`
  if (ttl > maxLifetime)
    throw invalidAcl(`${named} more than ${formatDuration(milliseconds(maxLifetime))}`, laterVersionHint)
  if (ttl !== 0 && ttl < minTokenLifetime) throw invalidAcl(`${named} less than ${formatDuration(minTokenLifetime)}`)
}

const outOfBounds = (than: 'more' | 'less', bound: Duration, lifetime: Duration): Error =>
  invalidAcl(
    `ExpirationTime cannot be ${than} than ${formatDuration(bound)} in the future (was ${formatDuration(lifetime)})`,
    than === 'more' ? laterVersionHint : undefined,
  )

import { createPublicKey, type JsonWebKey, type KeyObject } from 'node:crypto'
import type { Clock } from '../../lib/async/clock.js'
import { minutes, seconds } from '../../lib/time/duration.js'
import { evictOldest } from '../../lib/data/evict-oldest.js'
import { tryParseJson, isObject } from '../../lib/data/plain-data.js'
import { text } from '../../lib/json/lenient.js'
import type { ProviderFetch } from './fetch.js'
import { maxQuoted, providerError } from './errors.js'
import { isSignedByAny, type SignedToken } from './signature.js'

export interface KeySetLocation {
  readonly url: string
  readonly caCert: string
}

interface KeySet {
  /** Monotonic time. */
  readonly fetchedAt: number
  readonly keys: readonly { readonly id: string; readonly key: KeyObject }[]
}

/** Maximum cached key sets. A cluster has only a handful of auth methods. */
const maxKeySets = 100
const maxKeys = 100
/** Limits how often tokens signed with unknown keys can trigger a fetch. */
const minRefetchInterval = seconds(1)
/** Revoked keys stay valid for at most this long, provided that the provider is reachable. */
const maxAge = minutes(10)

/**
 * Caches the public keys of identity providers. Fetches a set on first use, and again when a token uses an unknown key.
 */
export class KeySets {
  readonly #providerFetch: ProviderFetch
  readonly #clock: Clock
  readonly #closing: AbortSignal
  readonly #sets = new Map<string, Promise<KeySet>>()

  constructor(deps: { readonly providerFetch: ProviderFetch; readonly clock: Clock; readonly closing: AbortSignal }) {
    this.#providerFetch = deps.providerFetch
    this.#clock = deps.clock
    this.#closing = deps.closing
  }

  /**
   * Fetches and caches a key set.
   * @throws MusterError ACL_LOGIN_UNANSWERED
   */
  async fetch(location: KeySetLocation): Promise<void> {
    await this.#refresh(location)
  }

  /**
   * Whether a key in the set signed the token.
   * @throws MusterError ACL_LOGIN_UNANSWERED
   */
  async isSigned(token: SignedToken, location: KeySetLocation): Promise<boolean> {
    const known = await this.#recent(location)
    if (await isSignedByAny(token, keysFor(token, known))) return true
    if (this.#clock.monotonic() - known.fetchedAt < minRefetchInterval) return false
    return isSignedByAny(token, keysFor(token, await this.#refresh(location)))
  }

  /** Returns the key set, refreshing it after `maxAge`. Falls back to the stale set if the refresh fails. */
  async #recent(location: KeySetLocation): Promise<KeySet> {
    const cached = this.#sets.get(keyOf(location))
    if (cached === undefined) return this.#refresh(location)
    const known = await cached
    if (this.#clock.monotonic() - known.fetchedAt < maxAge) return known
    return this.#refresh(location).catch(() => known)
  }

  /** Caches the pending fetch so that concurrent lookups share it. Failures are not cached. */
  #refresh(location: KeySetLocation): Promise<KeySet> {
    const key = keyOf(location)
    const before = this.#sets.get(key)
    const fetching = this.#download(location)
    this.#sets.delete(key)
    this.#sets.set(key, fetching)
    evictOldest(this.#sets, maxKeySets)
    fetching.catch(() => {
      if (this.#sets.get(key) !== fetching) return
      if (before === undefined) this.#sets.delete(key)
      else this.#sets.set(key, before)
    })
    return fetching
  }

  async #download(location: KeySetLocation): Promise<KeySet> {
    const fetchedAt = this.#clock.monotonic()
    const reply = await this.#providerFetch(location, this.#closing)
    if (reply.status !== 200)
      throw providerError(`get keys failed: ${reply.statusLine} ${reply.text.slice(0, maxQuoted)}`)
    return { fetchedAt, keys: readKeySet(reply.text) }
  }
}

const keyOf = ({ url, caCert }: KeySetLocation): string => `${url}\n${caCert}`

/** Returns the key that the token names, or all keys if it names none. */
function keysFor({ keyId }: SignedToken, { keys }: KeySet): readonly KeyObject[] {
  return keys.filter(({ id }) => keyId === '' || id === keyId).map(({ key }) => key)
}

/** Parses the signature verification keys of a JWKS, skipping unsupported key types. */
function readKeySet(body: string): KeySet['keys'] {
  const set = tryParseJson(body)
  if (set === undefined) throw providerError(`failed to decode keys: it is not JSON: ${body.slice(0, maxQuoted)}`)
  const jwks: readonly unknown[] = isObject(set) && Array.isArray(set.keys) ? set.keys : []
  return jwks.slice(0, maxKeys).flatMap(jwk => {
    if (!isObject(jwk) || jwk.use === 'enc' || jwk.kty === 'oct') return []
    try {
      const key = createPublicKey({ key: jwk as JsonWebKey, format: 'jwk' })
      return [{ id: text(jwk.kid), key }]
    } catch {
      return []
    }
  })
}

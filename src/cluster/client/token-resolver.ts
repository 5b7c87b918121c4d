import { AuthorizerCache, type DefaultPolicy } from '../../policy/index.js'
import { isAclError, type Caller } from '../../model/acl/access.js'
import type { Clock } from '../../lib/async/clock.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { MusterError } from '../../lib/errors.js'
import { SizedCache } from '../../lib/data/sized-cache.js'
import {
  boolean,
  number,
  object,
  oneOf,
  optional,
  orElse,
  string,
  type DecodedObject,
} from '../../lib/json/decoders.js'
import { items, noFields, RpcMethod, text, type RpcRequirements, type RpcServer } from '../rpc/index.js'
import type { ServerPool } from './server-pool.js'

/*
 * Resolves ACL tokens on a client agent, and serves the RPC for that. A resolution is a server's last response
 * about a token: its permissions, or that it is unknown. The down policy is Consul's `acl.down_policy`.
 */

/** Far more rule sets than any token has. */
const maxParts = 10_000

export const describedTokenFields = {
  /** Undefined for anonymous callers until the built-in ACL objects exist. */
  accessor: optional(text),
  /** Unix time in ms. */
  expires: optional(number),
  binding: optional(object({ node: text, datacenter: text, isLocal: boolean })),
  defaultPolicy: (value: unknown): DefaultPolicy => (text(value) === 'allow' ? 'allow' : 'deny'),
  /** The rules that apply to the token, from which its authorizer is compiled. */
  parts: items(
    object({ id: string, policy: string, rules: string, language: orElse(oneOf('legacy'), 'current') }),
    maxParts,
  ),
}

/** A server's description of a token, with everything another agent needs to make the same ACL decisions. */
export type DescribedToken = DecodedObject<typeof describedTokenFields>

const method = new RpcMethod('acl/token', noFields, object(describedTokenFields))
const tokenAccess: RpcRequirements = {
  from: 'agents',
  requires: { checkedByHandler: 'any token may query its own permissions' },
  filtersBy: 'nothing',
  rejectDuringFailover: true,
}

/** Registers the RPC that returns the calling token's permissions to client agents. */
export function registerTokenHandler(server: RpcServer, describe: (secret: string) => unknown): void {
  // A server of a secondary datacenter relays the primary's response unread.
  server.handle(method.name, tokenAccess, async (_body, { authorize }) => describe((await authorize()).secret))
}

export interface RemoteTokenResolverDeps {
  readonly pool: Pick<ServerPool, 'call'> & Partial<Pick<ServerPool, 'isDown' | 'isEmpty' | 'clusterChange'>>
  /** Cache TTL in ms; 0 disables caching. */
  readonly ttl: number
  /** Applies while no server responds. */
  readonly downPolicy: 'allow' | 'deny' | 'extend-cache' | 'async-cache'
  /** Applies to tokens that no server has resolved yet. */
  readonly defaultPolicy: DefaultPolicy
  readonly clock: Clock
}

interface CachedToken {
  /** A server's last resolution: the caller with its description, or the error for an unknown token. */
  readonly resolution: { readonly caller: Caller; readonly described: DescribedToken } | MusterError | undefined
  /** When the resolution is no longer fresh, and when it is next looked up, in monotonic ms. */
  readonly expiresAt: number
  readonly refreshAt: number
  /** Whether the down policy applies, because no server has responded in time since the resolution expired. */
  readonly isDown: boolean
}

/** Ample for the clients of one machine. The size of a token is that of its secret and its rules. */
const maxCached = { entries: 4096, bytes: 32 * 1024 * 1024 }
/** RPC timeout in ms. */
const timeoutMs = 3000
/** How long an unknown token is cached, in ms. Short because it may be created at any time. */
const notFoundTtlMs = 1000
/** Delay between lookups of a token while no server responds, in ms. */
const retryMs = 1000
/** A token in use is refreshed in the background after this share of its TTL. */
const refreshFraction = 3 / 4
/** How long requests wait for a lookup if the down policy can decide without it, in ms from the start of the lookup. */
const maxWaitMs = 500

/**
 * Resolves tokens through the servers and caches the results. Concurrent lookups of a token share one RPC. Once the
 * servers are known to be down, the down policy applies at once and lookups go on in the background.
 */
export class RemoteTokenResolver {
  /** Whether the last resolution of any token had the default policy `allow`. */
  serversAllow = false
  readonly #deps: RemoteTokenResolverDeps
  readonly #cache = new SizedCache<CachedToken>(maxCached)
  readonly #inFlight = new Map<string, { readonly startedAt: number; readonly done: Promise<void> }>()
  readonly #authorizers = {
    allow: new AuthorizerCache('allow'),
    deny: new AuthorizerCache('deny'),
  }

  constructor(deps: RemoteTokenResolverDeps) {
    this.#deps = deps
  }

  /** Whether the down policy continues to use a token's last resolution while no server responds. */
  get extendsCache(): boolean {
    return this.#deps.downPolicy === 'extend-cache' || this.#deps.downPolicy === 'async-cache'
  }

  /**
   * Resolves a token's secret ('' for anonymous) to a caller with that token's permissions. Returns a promise only if
   * it must wait for a server.
   * @throws MusterError ACL_NOT_FOUND (403) for an unknown token
   */
  readonly of = (secret: string): Caller | Promise<Caller> => {
    const { clock } = this.#deps
    const now = clock.monotonic()
    const cached = this.#cache.get(secret)
    if (cached !== undefined && now < cached.refreshAt) return this.#callerOf(secret, cached)
    const { startedAt, done } = this.#startLookup(secret)
    if (cached !== undefined && now < cached.expiresAt) return this.#callerOf(secret, cached)
    const waitMs = startedAt + this.#maxWait(cached) - clock.monotonic()
    if (waitMs <= 0) return this.#applyDownPolicy(secret, cached)
    if (waitMs === Infinity) return done.then(() => this.known(secret))
    return waitAtMost(clock, waitMs, done).then(() => this.#applyDownPolicy(secret, cached))
  }

  /**
   * Loads a token into the cache for {@link known}. Returns undefined if there is nothing to wait for. Never rejects.
   */
  prefetch(secret: string): Promise<void> | undefined {
    const settled = (): void => undefined
    try {
      const found = this.of(secret)
      return found instanceof Promise ? found.then(settled, settled) : undefined
    } catch {
      return undefined
    }
  }

  /**
   * Like {@link RemoteTokenResolver.of}, but uses only the cache. Call that method or {@link prefetch} first.
   * @throws MusterError ACL_NOT_FOUND (403) for an unknown token; NOT_READY if the token is not cached
   */
  known(secret: string): Caller {
    const cached = this.#cache.get(secret)
    if (cached === undefined) throw new MusterError('NOT_READY', 'the token has not been resolved yet', { status: 503 })
    return this.#callerOf(secret, cached)
  }

  /** Returns the authorizer from a server's last resolution, or undefined if the token is unknown or not cached. */
  authorizerOf(secret: string): Caller['authorizer'] | undefined {
    const resolution = this.#cache.get(secret)?.resolution
    return resolution instanceof MusterError ? undefined : resolution?.caller.authorizer
  }

  /** Returns a server's last resolution of a token, or undefined if there is none. An expired token is `invalid`. */
  lastResolution(secret: string): DescribedToken | 'invalid' | undefined {
    const resolution = this.#cache.get(secret)?.resolution
    if (resolution === undefined) return undefined
    return resolution instanceof MusterError || this.#hasExpired(resolution.described)
      ? 'invalid'
      : resolution.described
  }

  /** Caches a resolution from before a restart as already stale, so that only the down policy can use it. */
  restore(secret: string, described: DescribedToken): void {
    this.#store(secret, {
      resolution: this.#resolutionOf(secret, described),
      expiresAt: 0,
      refreshAt: 0,
      isDown: false,
    })
  }

  /** Returns the secret of a cached token by its accessor, or undefined if it is not cached. */
  secretOf(accessor: string): string | undefined {
    for (const [secret, { resolution }] of this.#cache)
      if (!(resolution instanceof MusterError) && resolution?.caller.token?.accessor === accessor) return secret
    return undefined
  }

  /** Fetches a token again before its cache entry expires. If no server responds, the entry stays. */
  refresh(secret: string): Promise<void> {
    return this.#fetch(secret)
  }

  /** Like {@link refresh}, in the background. Calls during one lookup share it. */
  refreshSoon(secret: string): void {
    this.#startLookup(secret)
  }

  /** Returns how long a request waits for a lookup before the down policy decides, in ms; Infinity: until it ends. */
  #maxWait(cached: CachedToken | undefined): number {
    const { pool, downPolicy } = this.#deps
    if (pool.isDown === true) return cached === undefined ? maxWaitMs : 0
    const resolution = cached?.resolution
    const isValid =
      resolution !== undefined && !(resolution instanceof MusterError) && !this.#hasExpired(resolution.described)
    if (isValid && downPolicy === 'async-cache') return 0
    return cached?.isDown === true || (isValid && this.extendsCache) ? maxWaitMs : Infinity
  }

  /** Applies the down policy, unless the lookup has replaced the entry `before` in the meantime. */
  #applyDownPolicy(secret: string, before: CachedToken | undefined): Caller {
    if (this.#cache.get(secret) === before && before?.isDown !== true)
      this.#store(secret, { resolution: before?.resolution, expiresAt: 0, refreshAt: 0, isDown: true })
    return this.known(secret)
  }

  /** @throws MusterError the server's error for an unknown token */
  #callerOf(secret: string, { resolution, isDown }: CachedToken): Caller {
    const { downPolicy, defaultPolicy } = this.#deps
    if (resolution !== undefined && (!isDown || this.extendsCache)) {
      if (resolution instanceof MusterError) throw resolution
      if (!isDown || !this.#hasExpired(resolution.described)) return resolution.caller
    }
    const policy = downPolicy === 'allow' || downPolicy === 'deny' ? downPolicy : defaultPolicy
    return {
      secret,
      token: undefined,
      authorizer: this.#authorizers[policy].get([]),
      unrestricted: false,
      unresolved: true,
    }
  }

  #hasExpired({ expires = Infinity }: DescribedToken): boolean {
    return this.#deps.clock.now() >= expires
  }

  #startLookup(secret: string): { readonly startedAt: number; readonly done: Promise<void> } {
    const lookup = this.#inFlight.get(secret) ?? {
      startedAt: this.#deps.clock.monotonic(),
      done: this.#fetch(secret).finally(() => this.#inFlight.delete(secret)),
    }
    this.#inFlight.set(secret, lookup)
    return lookup
  }

  /** Fetches a token from a server and caches the outcome. Never rejects. */
  async #fetch(secret: string): Promise<void> {
    const { pool, ttl, clock } = this.#deps
    if (this.#isHeld(secret)) {
      this.#onLookupFailed(secret, retryMs)
      return
    }
    // Before the agent has joined, a lookup sends nothing. A delay would deny the token for a while after the join.
    const retryDelayMs = pool.isEmpty === true ? 0 : retryMs
    const fresh = (resolution: CachedToken['resolution'], ms: number, fraction: number): CachedToken => {
      const now = clock.monotonic()
      return { resolution, expiresAt: now + ms, refreshAt: now + ms * fraction, isDown: false }
    }
    try {
      const options = { timeout: timeoutMs, mayRetry: true, token: secret, isForApplication: true }
      const described = await method.callServer(pool, {}, options)
      this.serversAllow = described.defaultPolicy === 'allow'
      const remainingMs = Math.min(ttl, (described.expires ?? Infinity) - clock.now())
      this.#store(
        secret,
        fresh(this.#resolutionOf(secret, described), remainingMs, remainingMs < ttl ? 1 : refreshFraction),
      )
    } catch (error) {
      if (isAclError(error) && !this.#isHeld(secret)) this.#store(secret, fresh(error, Math.min(ttl, notFoundTtlMs), 1))
      else this.#onLookupFailed(secret, retryDelayMs)
    }
  }

  /**
   * Whether a token retains its last resolution because the agent has just moved to another cluster. A token that was
   * valid then stays valid, as in an outage. DNS could otherwise not serve the previous cluster's data.
   */
  #isHeld(secret: string): boolean {
    const isChanging = (this.#deps.pool.clusterChange?.remainingMs ?? 0) > 0
    return isChanging && this.extendsCache && typeof this.lastResolution(secret) === 'object'
  }

  #onLookupFailed(secret: string, retryDelayMs: number): void {
    const { resolution, expiresAt = 0 } = this.#cache.get(secret) ?? {}
    const now = this.#deps.clock.monotonic()
    const isDown = now >= expiresAt
    const refreshAt = Math.min(now + retryDelayMs, isDown ? Infinity : expiresAt)
    this.#store(secret, { resolution, expiresAt, refreshAt, isDown })
  }

  #resolutionOf(secret: string, described: DescribedToken): CachedToken['resolution'] {
    const { defaultPolicy, parts, accessor, binding } = described
    const token = accessor === undefined ? undefined : { accessor }
    const authorizer = this.#authorizers[defaultPolicy].get(parts, binding)
    return { described, caller: { secret, token, authorizer, unrestricted: false } }
  }

  #store(secret: string, cached: CachedToken): void {
    const parts = cached.resolution instanceof MusterError ? [] : (cached.resolution?.described.parts ?? [])
    const bytes = parts.reduce((sum, { rules }) => sum + rules.length, 0)
    this.#cache.set(secret, cached, bytes)
  }
}

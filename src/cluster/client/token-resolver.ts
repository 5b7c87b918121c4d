import { AuthorizerCache, type DefaultPolicy, type PolicySource } from '../../acl/policy/index.js'
import type { Caller } from '../../acl/model/access.js'
import type { Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { keepNewest } from '../../lib/data/keep-newest.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { MessageReader, type RpcRequirements, type RpcServer } from '../rpc/index.js'
import type { ServerPool } from './server-pool.js'

/** A server's description of a token, with everything another agent needs to make the same ACL decisions. */
export interface DescribedToken {
  /** Undefined for anonymous callers until the built-in ACL objects exist. */
  readonly accessor: string | undefined
  /** Unix time in ms. */
  readonly expires?: number
  readonly defaultPolicy: DefaultPolicy
  readonly parts: readonly PolicySource[]
}

const method = 'acl/token'
const tokenAccess: RpcRequirements = {
  from: 'agents',
  needs: { decidedInside: 'any token may query its own permissions' },
  shows: 'nothing secret',
  anyServer: true,
}
/** More policy parts than any token has. */
const maxParts = 10_000

/** Registers the RPC that returns the calling token's permissions to client agents. */
export function registerTokenHandler(server: RpcServer, describe: (secret: string) => unknown): void {
  server.handle(method, tokenAccess, async (_body, { who }) => describe((await who()).secret))
}

export interface RemoteTokenResolverDeps {
  readonly pool: Pick<ServerPool, 'call'>
  /** Cache TTL in ms; 0 disables caching. */
  readonly ttl: number
  /** Applies while no server responds. */
  readonly downPolicy: 'allow' | 'deny' | 'extend-cache' | 'async-cache'
  /** Applies to tokens that no server has resolved yet. */
  readonly defaultPolicy: DefaultPolicy
  readonly clock: Clock
}

/** A cached resolution: the caller, or the error for an unknown token. */
interface CachedToken {
  readonly caller: Caller | MusterError
  readonly until: number
  readonly expires: number
}

/** Maximum cached tokens; ample for the clients of one machine. */
const maxTokens = 4096
/** RPC timeout in ms. */
const timeoutMs = 3000
/** How long an unknown token is cached, in ms. Short because it may be created at any time. */
const notFoundTtlMs = 1000
/** Delay between lookups of a token while no server responds, in ms. */
const retryMs = 1000

/** Resolves tokens through the servers and caches the results. Concurrent lookups of a token share one RPC. */
export class RemoteTokenResolver {
  readonly #deps: RemoteTokenResolverDeps
  readonly #cache = new Map<string, CachedToken>()
  readonly #inFlight = new Map<string, Promise<Caller>>()
  readonly #authorizers = {
    allow: new AuthorizerCache('allow'),
    deny: new AuthorizerCache('deny'),
  }

  constructor(deps: RemoteTokenResolverDeps) {
    this.#deps = deps
  }

  /**
   * Resolves a secret to its caller; '' is the anonymous token.
   * @throws MusterError ACL_NOT_FOUND (403) for an unknown token
   */
  readonly of = (secret: string): Caller | Promise<Caller> => {
    const known = this.#cache.get(secret)
    if (known !== undefined && this.#isFresh(known)) return callerOf(known)
    if (this.#deps.downPolicy !== 'async-cache' || known === undefined || this.#hasExpired(known))
      return this.#resolve(secret)
    // Refresh in the background for the next request. No caller is waiting for an error.
    this.#resolve(secret).catch(() => undefined)
    return callerOf(known)
  }

  /**
   * Ensures that {@link RemoteTokenResolver.known} has a result, which may be "not found". Returns undefined if it
   * already has one.
   */
  lookUp(secret: string): Promise<void> | undefined {
    const settled = (): void => undefined
    try {
      const found = this.of(secret)
      return found instanceof Promise ? found.then(settled, settled) : undefined
    } catch {
      return undefined
    }
  }

  /**
   * Returns the cached caller without an RPC. Call {@link RemoteTokenResolver.of} first.
   * @throws MusterError ACL_NOT_FOUND (403) for an unknown token; NOT_READY if the token is not cached
   */
  known(secret: string): Caller {
    const known = this.#cache.get(secret)
    if (known === undefined) throw new MusterError('NOT_READY', 'the token has not been resolved yet')
    return callerOf(known)
  }

  /** Returns the cached authorizer, or undefined if the token is unknown or not cached. */
  authorizerOf(secret: string): Caller['authorizer'] | undefined {
    const caller = this.#cache.get(secret)?.caller
    return caller instanceof MusterError ? undefined : caller?.authorizer
  }

  /** Returns the secret of a cached token by its accessor, or undefined if it is not cached. */
  secretOf(accessor: string): string | undefined {
    for (const [secret, { caller }] of this.#cache)
      if (!(caller instanceof MusterError) && caller.token?.accessor === accessor) return secret
    return undefined
  }

  #isFresh({ until }: CachedToken): boolean {
    return this.#deps.clock.monotonic() < until
  }

  #hasExpired({ expires }: CachedToken): boolean {
    return this.#deps.clock.now() >= expires
  }

  #resolve(secret: string): Promise<Caller> {
    const asking =
      this.#inFlight.get(secret)
      ?? this.#fetchOrFallBack(secret).finally(() => {
        this.#inFlight.delete(secret)
      })
    this.#inFlight.set(secret, asking)
    return asking
  }

  /** Looks a token up again before its cache entry expires. If no server responds, the entry stays. */
  async refresh(secret: string): Promise<void> {
    await this.#fetch(secret).catch(() => undefined)
  }

  async #fetchOrFallBack(secret: string): Promise<Caller> {
    const known = await this.#fetch(secret)
    return known === undefined ? this.#applyDownPolicy(secret) : callerOf(known)
  }

  /** Fetches a token from a server and caches it. Returns undefined if no server responds. */
  async #fetch(secret: string): Promise<CachedToken | undefined> {
    const { pool, ttl } = this.#deps
    try {
      const response = await pool.call(method, {}, { timeout: timeoutMs, mayRepeat: true, token: secret })
      const described = readDescribed(response)
      const { defaultPolicy, parts, accessor, expires = Infinity } = described
      const caller: Caller = {
        secret,
        token: accessor === undefined ? undefined : { accessor },
        authorizer: this.#authorizers[defaultPolicy].get(parts),
        unrestricted: false,
      }
      return this.#store(secret, { caller, expires }, Math.min(ttl, expires - this.#deps.clock.now()))
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      if (isAclError(error))
        return this.#store(secret, { caller: error, expires: Infinity }, Math.min(ttl, notFoundTtlMs))
      return undefined
    }
  }

  #store(secret: string, known: Pick<CachedToken, 'caller' | 'expires'>, ttl: number): CachedToken {
    const kept = { ...known, until: this.#deps.clock.monotonic() + ttl }
    this.#cache.delete(secret)
    this.#cache.set(secret, kept)
    keepNewest(this.#cache, maxTokens)
    return kept
  }

  /** Applies the down policy. The result is cached briefly, so that not every request tries the servers. */
  #applyDownPolicy(secret: string): Caller {
    const { downPolicy, defaultPolicy } = this.#deps
    const known = this.#cache.get(secret)
    const isExtended = downPolicy === 'extend-cache' || downPolicy === 'async-cache'
    if (isExtended && known !== undefined && !this.#hasExpired(known)) {
      return callerOf(this.#store(secret, known, retryMs))
    }
    const authorizer = this.#authorizers[isExtended ? defaultPolicy : downPolicy].get([])
    const caller: Caller = { secret, token: undefined, authorizer, unrestricted: false, unresolved: true }
    return callerOf(this.#store(secret, { caller, expires: Infinity }, retryMs))
  }
}

/** @throws MusterError the server's error for an unknown token */
function callerOf({ caller }: Pick<CachedToken, 'caller'>): Caller {
  if (caller instanceof MusterError) throw caller
  return caller
}

/** Whether the error is a server's verdict on the token rather than a failed lookup. */
const isAclError = ({ code }: MusterError): boolean => code.startsWith('ACL_')

/** @throws MusterError CLUSTER_MESSAGE */
function readDescribed(body: unknown): DescribedToken {
  const response = new MessageReader(body, 'a token description')
  return {
    accessor: response.optionalText('accessor'),
    ...(response.has('expires') && { expires: response.number('expires') }),
    defaultPolicy: response.text('defaultPolicy') === 'allow' ? 'allow' : 'deny',
    parts: response.list('parts', maxParts, readPart),
  }
}

function readPart(value: unknown): PolicySource {
  const { id, policy, rules, language } = fieldsOf(value)
  if (typeof id !== 'string' || typeof policy !== 'string' || typeof rules !== 'string')
    throw new MusterError('CLUSTER_MESSAGE', 'a policy of a token is missing its rules', { status: 400 })
  return { id, policy, rules, language: language === 'legacy' ? 'legacy' : 'current' }
}

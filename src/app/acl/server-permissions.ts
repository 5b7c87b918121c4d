import { aclNotFound, isLive, type Catalog } from '../../catalog/index.js'
import type { TokenPermissions } from '../../acl/store/index.js'
import { lookUpLocally, RemoteTokenResolver, type RpcTokenResolver, type Wan } from '../../cluster/index.js'
import { isAclError, type Caller } from '../../model/acl/access.js'
import type { Clock } from '../../lib/async/clock.js'
import { evictOldest } from '../../lib/data/evict-oldest.js'
import { isSecondary, type Settings } from '../../config/index.js'
import { tokenForHeader, tokenHeader } from '../../model/acl/token-header.js'
import { MusterError } from '../../lib/errors.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { isObject } from '../../lib/data/plain-data.js'
import { meansUnknownToken } from '../../model/api/error-texts.js'

/** Timeout for the primary datacenter. Short, because a client request waits for it. */
const responseTimeoutMs = 3000

/**
 * Fetches a token's permissions for this datacenter from the primary datacenter.
 * @throws MusterError ACL_NOT_FOUND or ACL_DENIED (403) if the primary rejects the token; CLUSTER_UNREACHABLE
 */
const primaryTokenResolver = (
  { datacenter, primaryDatacenter: source, acl: { defaultPolicy } }: Settings,
  wan: Pick<Wan, 'route'>,
): ConstructorParameters<typeof RemoteTokenResolver>[0]['pool'] => ({
  get isEmpty() {
    return wan.route(source) === undefined
  },
  call: (_method, _body, { token = '' } = {}) =>
    withTimeout(undefined, responseTimeoutMs, async signal => {
      const target = `/v1/internal/acl/rights?for=${datacenter}`
      const headers = token === '' ? [] : [tokenHeader, tokenForHeader(token)]
      const response = await wan.route(source)?.request({ method: 'GET', target, headers }, signal)
      if (response?.status === 403)
        throw new MusterError(denialCode(response.body), response.body.trim(), { status: 403 })
      const description: unknown = response?.status === 200 ? JSON.parse(response.body) : undefined
      if (isObject(description)) return { ...description, defaultPolicy }
      throw primaryUnreachable(source)
    }),
})

const primaryUnreachable = (source: string): MusterError =>
  new MusterError('CLUSTER_UNREACHABLE', `no server in ${source} could resolve the token`)

const denialCode = (text: string): string => (meansUnknownToken(text) ? 'ACL_NOT_FOUND' : 'ACL_DENIED')

interface ServerPermissionsDeps {
  readonly settings: Settings
  readonly catalog: Catalog
  /** Both resolve tokens from the catalog: `local` immediately, `callers` after waiting for a lagging catalog. */
  readonly local: TokenPermissions
  readonly callers: RpcTokenResolver
  readonly wan: Pick<Wan, 'route'>
  readonly clock: Clock
}

/** Maximum number of tokens cached for synchronous callers (DNS and prepared queries). */
const maxCachedTokens = 1000

/**
 * Resolves token permissions on a server: from its catalog, or through the primary datacenter if tokens are not
 * replicated or have not been yet.
 */
export class ServerPermissions implements RpcTokenResolver {
  readonly #deps: ServerPermissionsDeps
  readonly #primary: RemoteTokenResolver
  readonly #lastKnown = new Map<string, Caller>()
  readonly #unknownToPrimary = new Set<string>()

  constructor(deps: ServerPermissionsDeps) {
    this.#deps = deps
    const { settings, wan, clock } = deps
    const { ttl, downPolicy, defaultPolicy } = settings.acl
    this.#primary = new RemoteTokenResolver({
      ttl,
      downPolicy,
      defaultPolicy,
      pool: primaryTokenResolver(settings, wan),
      clock,
    })
  }

  /**
   * Resolves a token to its caller.
   * @throws MusterError ACL_NOT_FOUND or ACL_DENIED (403) if the token is not valid here
   */
  of(secret: string): Caller | Promise<Caller> {
    return this.#resolvesInPrimary(secret) ? this.#primary.of(secret) : this.#deps.callers.of(secret)
  }

  /**
   * Synchronous variant of `of`: returns the last known result while the primary datacenter is queried.
   * @throws as {@link ServerPermissions.of}, and also for a token that has not been resolved yet
   */
  ofSync(secret: string): Caller {
    if (!this.#resolvesInPrimary(secret)) return this.#deps.local.of(secret)
    const result = this.#primary.of(secret)
    if (!(result instanceof Promise)) return this.#cache(secret, result)
    result.then(
      caller => this.#cache(secret, caller),
      () => this.#lastKnown.delete(secret),
    )
    const last = this.#lastKnown.get(secret)
    if (last === undefined) throw aclNotFound()
    return last
  }

  /** Whether a token is known to be deleted or expired. Uses the primary datacenter's last response. */
  isInvalid(secret: string): boolean {
    const record = (error?: unknown): void => {
      if (isAclError(error)) this.#unknownToPrimary.add(secret)
      else this.#unknownToPrimary.delete(secret)
      evictOldest(this.#unknownToPrimary, maxCachedTokens)
    }
    try {
      const result = this.#resolvesInPrimary(secret) ? this.#primary.of(secret) : this.#deps.local.of(secret)
      if (result instanceof Promise) result.then(() => record(), record)
      return result instanceof Promise && this.#unknownToPrimary.has(secret)
    } catch (error) {
      return isAclError(error)
    }
  }

  /** Unlike {@link isInvalid}, waits until the leader or the primary datacenter confirms that a token is gone. */
  readonly areUnknown = lookUpLocally(async secret => {
    const { catalog, clock } = this.#deps
    // Most tokens are valid, and their rules need not be compiled to find that out.
    const token = this.#resolvesInPrimary(secret) ? undefined : catalog.tokens.withSecret(secret)
    if (token !== undefined && isLive(catalog, token, clock.now())) return false
    try {
      if ((await this.of(secret)).unresolved !== true) return false
    } catch (error) {
      if (isAclError(error)) return true
      throw error
    }
    throw primaryUnreachable(this.#deps.settings.primaryDatacenter)
  })

  /** For the replication token, which may be local to the primary datacenter. */
  readonly areUnknownInPrimary = lookUpLocally(secret =>
    withTimeout(undefined, responseTimeoutMs, async signal => {
      const { settings, wan } = this.#deps
      const request = {
        method: 'GET',
        target: '/v1/acl/token/self',
        headers: [tokenHeader, tokenForHeader(secret)],
      } as const
      const response = await wan.route(settings.primaryDatacenter)?.request(request, signal)
      if (response?.status === 200) return false
      if (response?.status === 403) return denialCode(response.body) === 'ACL_NOT_FOUND'
      throw primaryUnreachable(settings.primaryDatacenter)
    }),
  )

  /**
   * Returns the data that defines a token's permissions, for agents that enforce them locally.
   * @throws as {@link ServerPermissions.of}
   */
  describe(secret: string): unknown {
    const { local, settings, wan } = this.#deps
    return this.#resolvesInPrimary(secret)
      ? primaryTokenResolver(settings, wan).call('', {}, { token: secret })
      : local.describe(secret)
  }

  /** Refreshes a cached token. Only tokens resolved through the primary datacenter are cached. */
  async refresh(secret: string): Promise<void> {
    if (this.#resolvesInPrimary(secret)) await this.#primary.refresh(secret)
  }

  #cache(secret: string, caller: Caller): Caller {
    this.#lastKnown.set(secret, caller)
    evictOldest(this.#lastKnown, maxCachedTokens)
    return caller
  }

  #resolvesInPrimary(secret: string): boolean {
    const { settings, catalog } = this.#deps
    if (!isSecondary(settings)) return false
    // Tokens left over from when replication was enabled are stale.
    if (!settings.acl.enableTokenReplication) return true
    const { tokens = 0 } = catalog.aclReplication.get(settings.primaryDatacenter)?.copiedTo ?? {}
    return tokens === 0 && catalog.tokens.withSecret(secret) === undefined
  }
}

import { localCaller, unrestrictedCaller, recoveryAuthorizer, type DenialTracker } from '../../policy/index.js'
import type { Caller } from '../../model/acl/access.js'
import type { Clock } from '../../lib/async/clock.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { sameSecret } from '../../lib/text/same-secret.js'
import { tokenFromHeader, tokenHeader } from '../../model/acl/token-header.js'
import { aclDisabled } from './acl-disabled.js'
import type { AgentToken } from '../../config/index.js'
import type { HeaderList } from '../header-list.js'
import type { RequestQuery } from '../request/query.js'
import { detached } from '../../lib/text/detached.js'

/** Resolves a token secret to its permissions, from the catalog or through a server. */
export interface PermissionsSource {
  /** @throws MusterError ACL_NOT_FOUND (403) if the token does not exist */
  of(secret: string): Caller | Promise<Caller>
  /** Resolves a cached token again. Present only if tokens are cached. Never rejects. */
  refresh?(secret: string): Promise<void>
  /** Present on a client agent, whose callers get the default policy of its servers. */
  readonly serversAllow?: boolean
}

export interface AccessDeps {
  readonly permissions: PermissionsSource
  /** The agent's own tokens, '' if unset. Read on each use, since they can change. */
  readonly tokens: {
    /** Used for requests that carry no token. */
    readonly default: string
    readonly dns: string
    readonly configFileServiceRegistration: string
    /** Grants access to this agent only, even while tokens cannot be resolved. */
    readonly agentRecovery: string
    /** `persist` saves the token, unless the settings decide that. Returns whether it was persisted. */
    set(kind: AgentToken, secret: string, persist: boolean): Promise<boolean>
  }
  readonly nodeName: string
  /** Records and logs denials. */
  readonly denials: DenialTracker
  /** Absent without a data directory. */
  readonly localCredential?: LocalCredential | undefined
}

interface LocalCredential {
  readonly secret: string
  readonly path: string
  /** Writes the file unless it is current. Never rejects. */
  write(): Promise<void>
}

const defaultTokenWaitMs = 500

const namedResources = ['agent', 'event', 'key', 'node', 'query', 'service', 'session'] as const

export class Callers {
  readonly #deps: AccessDeps | undefined
  readonly #cacheKeys = new WeakMap<Caller['authorizer'], string>()
  #recovery: Caller['authorizer'] | undefined

  /** @param deps undefined if ACLs are disabled */
  constructor(deps: AccessDeps | undefined) {
    this.#deps = deps
  }

  get enforced(): boolean {
    return this.#deps !== undefined
  }

  get serversAllow(): boolean {
    return this.#deps?.permissions.serversAllow === true
  }

  /**
   * Resolves the caller of a request. A forwarded request already carries its effective token, so this agent's default
   * token is not applied.
   * @throws MusterError ACL_NOT_FOUND (403) if the token does not exist
   */
  of(secret: string, isForwarded: boolean): Caller | Promise<Caller> {
    if (this.#deps === undefined) return unrestrictedCaller
    const { tokens } = this.#deps
    const effective = secret === '' && !isForwarded ? tokens.default : secret
    if (tokens.agentRecovery !== '' && !isForwarded && sameSecret(effective, tokens.agentRecovery))
      return this.#recoveryCaller(effective)
    return this.#deps.permissions.of(effective)
  }

  get localCredential(): LocalCredential | undefined {
    return this.#deps?.localCredential
  }

  isLocalCredential(presented: string | undefined): boolean {
    const secret = this.localCredential?.secret
    return presented !== undefined && secret !== undefined && sameSecret(presented, secret)
  }

  /**
   * Resolves a request that has the local credential and no token. Never rejects, and waits only briefly for the
   * permissions of the default token, so that it works without servers.
   */
  async ofLocalCredential(clock: Clock): Promise<Caller> {
    const resolve = async (): Promise<Caller> => this.of('', false)
    const tokenless = await waitAtMost(clock, defaultTokenWaitMs, resolve()).catch(() => undefined)
    return localCaller(this.#deps?.nodeName ?? '', tokenless)
  }

  /**
   * Returns a key that is equal for callers who get identical responses to all reads: they can read the same data and
   * get the same notice of filtered results. It is part of the key of responses cached by request line. '' if ACLs are
   * disabled.
   */
  cacheKeyOf({ authorizer, secret, unrestricted }: Caller): string {
    if (unrestricted) return ''
    let known = this.#cacheKeys.get(authorizer)
    if (known === undefined) {
      const globalGrants = [
        authorizer.allows('acl', 'read'),
        authorizer.allows('acl', 'write'),
        authorizer.allows('operator', 'read'),
        authorizer.allows('keyring', 'read'),
      ]
      known = `${authorizer.view(...namedResources)}${globalGrants.map(Number).join('')}`
      this.#cacheKeys.set(authorizer, known)
    }
    return `${known}${secret === '' ? '-' : '+'}`
  }

  /**
   * Like `cacheKeyOf`, but from request headers. Returns undefined if the slow path is needed: the token does not
   * exist, or another agent must resolve it.
   */
  cacheKeyFromHeaders(headers: HeaderList, isForwarded: boolean): string | undefined {
    if (this.#deps === undefined) return ''
    const secret = secretIn(headers)
    if (secret === undefined) return undefined
    try {
      const caller = this.of(secret, isForwarded)
      if (!(caller instanceof Promise)) return this.cacheKeyOf(caller)
      // The slow path resolves the token again and reports any denial.
      caller.catch(() => undefined)
      return undefined
    } catch {
      return undefined
    }
  }

  /**
   * Sets an agent token; '' clears it.
   * @param persist whether to save the token, unless the settings decide that
   * @returns whether the token was persisted
   * @throws MusterError ACL_DISABLED (401) if ACLs are disabled; AGENT_NOT_SAVED
   */
  async setAgentToken(kind: AgentToken, secret: string, persist: boolean): Promise<boolean> {
    if (this.#deps === undefined) throw aclDisabled()
    return this.#deps.tokens.set(kind, secret, persist)
  }

  /** Updates the cached permissions of a caller, on an agent that caches them. */
  async refresh({ secret, token }: Caller): Promise<void> {
    // The recovery token has no accessor and must not leave this agent.
    if (token !== undefined) await this.#deps?.permissions.refresh?.(secret)
  }

  /** Records a failed request if it was denied by ACLs. */
  recordFailure(error: unknown, where: { readonly method: string; readonly path: string }): void {
    this.#deps?.denials.recordError(error, where)
  }

  #recoveryCaller(secret: string): Caller {
    this.#recovery ??= recoveryAuthorizer(this.#deps?.nodeName ?? '')
    return { secret, token: undefined, authorizer: this.#recovery, unrestricted: false }
  }

  /**
   * Resolves the token stored in a prepared query.
   * @throws MusterError ACL_NOT_FOUND (403) if the token does not exist
   */
  ofStoredToken(secret: string): Caller | Promise<Caller> {
    return this.of(secret, true)
  }

  /** The token that filters DNS answers; '' if unset. */
  get dnsToken(): string {
    return this.#deps?.tokens.dns ?? ''
  }

  /** The token that syncs the services in this agent's files; '' if unset. */
  get configFileToken(): string {
    return this.#deps?.tokens.configFileServiceRegistration ?? ''
  }

  /** The token added to a forwarded request that has none; '' if unset. */
  get defaultToken(): string {
    return this.#deps?.tokens.default ?? ''
  }
}

/**
 * Returns a request's token, or '' if it has none. In order of precedence: `?token=`, `X-Consul-Token`, a bearer token.
 */
export const secretOf = (query: RequestQuery, header: (name: string) => string | undefined): string =>
  query.first('token') || tokenFromHeader((header(tokenHeader) ?? '') || bearerIn(header('authorization') ?? ''))

const bearerIn = (authorization: string): string =>
  authorization === '' ? '' : detached(/^bearer[ \t]+(\S+)/i.exec(authorization)?.[1] ?? '', authorization)

/** Returns the token from raw headers; undefined if a token header is duplicated. */
export function secretIn(headers: HeaderList): string | undefined {
  let headerToken: string | undefined
  let authorization: string | undefined
  for (let i = 0; i < headers.length; i += 2) {
    const name = headers[i] ?? ''
    if (name.length === tokenHeader.length && name.toLowerCase() === tokenHeader) {
      if (headerToken !== undefined) return undefined
      headerToken = headers[i + 1] ?? ''
    } else if (name.length === 13 && name.toLowerCase() === 'authorization') {
      if (authorization !== undefined) return undefined
      authorization = headers[i + 1] ?? ''
    }
  }
  return tokenFromHeader(headerToken === undefined || headerToken === '' ? bearerIn(authorization ?? '') : headerToken)
}

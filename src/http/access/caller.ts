import { unrestrictedCaller, recoveryAuthorizer, type DenialTracker } from '../../acl/policy/index.js'
import type { Caller } from '../../acl/model/access.js'
import { sameSecret } from '../../lib/text/same-secret.js'
import { tokenFromHeader, tokenHeader } from '../../acl/model/token-header.js'
import { aclDisabled } from './acl-disabled.js'
import type { AgentToken } from '../../config/index.js'
import type { HeaderList } from '../header-list.js'
import type { Query } from '../request/query.js'

/** Resolves a token secret to its permissions, from the catalog or through a server. */
export interface PermissionsSource {
  /** @throws MusterError ACL_NOT_FOUND (403) if the token does not exist */
  of(secret: string): Caller | Promise<Caller>
  /** Resolves a cached token again. Present only if tokens are cached. Never rejects. */
  refresh?(secret: string): Promise<void>
}

export interface AccessDeps {
  readonly rights: PermissionsSource
  /** The agent's own tokens, '' if unset. Read on each use, since they can change. */
  readonly tokens: {
    /** Used for requests that carry no token. */
    readonly default: string
    readonly dns: string
    /** Grants access to this agent only, even while tokens cannot be resolved. */
    readonly agentRecovery: string
    /** `persist` saves the token, unless the settings decide that. Returns whether it was persisted. */
    set(kind: AgentToken, secret: string, keep: boolean): Promise<boolean>
  }
  readonly nodeName: string
  /** Records and logs denials. */
  readonly refusals: DenialTracker
}

const namedResources = ['agent', 'event', 'key', 'node', 'query', 'service', 'session'] as const

export class Callers {
  readonly #deps: AccessDeps | undefined
  readonly #readers = new WeakMap<Caller['authorizer'], string>()
  #recovery: Caller['authorizer'] | undefined

  /** @param deps undefined if ACLs are disabled */
  constructor(parts: AccessDeps | undefined) {
    this.#deps = parts
  }

  get enforced(): boolean {
    return this.#deps !== undefined
  }

  /**
   * Resolves the caller of a request. A forwarded request already carries its effective token, so this agent's default
   * token is not applied.
   * @throws MusterError ACL_NOT_FOUND (403) if the token does not exist
   */
  of(secret: string, isForwarded: boolean): Caller | Promise<Caller> {
    if (this.#deps === undefined) return unrestrictedCaller
    const { tokens } = this.#deps
    const used = secret === '' && !isForwarded ? tokens.default : secret
    if (tokens.agentRecovery !== '' && !isForwarded && sameSecret(used, tokens.agentRecovery))
      return this.#recoveryCaller(used)
    return this.#deps.rights.of(used)
  }

  /**
   * Returns a key that is equal for callers who get identical responses to all reads: they can read the same data and
   * get the same notice of filtered results. It is part of the key of responses cached by request line. '' if ACLs are
   * disabled.
   */
  readerOf({ authorizer, secret, unrestricted }: Caller): string {
    if (unrestricted) return ''
    let known = this.#readers.get(authorizer)
    if (known === undefined) {
      const whole = [
        authorizer.allows('acl', 'read'),
        authorizer.allows('acl', 'write'),
        authorizer.allows('operator', 'read'),
        authorizer.allows('keyring', 'read'),
      ]
      known = `${authorizer.view(...namedResources)}${whole.map(Number).join('')}`
      this.#readers.set(authorizer, known)
    }
    return `${known}${secret === '' ? '-' : '+'}`
  }

  /**
   * Like `cacheKeyOf`, but from request headers. Returns undefined if the slow path is needed: the token does not
   * exist, or another agent must resolve it.
   */
  readerWith(headers: HeaderList, isForwarded: boolean): string | undefined {
    if (this.#deps === undefined) return ''
    const secret = secretIn(headers)
    if (secret === undefined) return undefined
    try {
      const caller = this.of(secret, isForwarded)
      if (!(caller instanceof Promise)) return this.readerOf(caller)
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
  async setAgentToken(kind: AgentToken, secret: string, keep: boolean): Promise<boolean> {
    if (this.#deps === undefined) throw aclDisabled()
    return this.#deps.tokens.set(kind, secret, keep)
  }

  /** Updates the cached permissions of a caller, on an agent that caches them. */
  async refresh({ secret, token }: Caller): Promise<void> {
    // The recovery token has no accessor and must not leave this agent.
    if (token !== undefined) await this.#deps?.rights.refresh?.(secret)
  }

  /** Records a failed request if it was denied by ACLs. */
  failed(error: unknown, where: { readonly method: string; readonly path: string }): void {
    this.#deps?.refusals.note(error, where)
  }

  #recoveryCaller(secret: string): Caller {
    this.#recovery ??= recoveryAuthorizer(this.#deps?.nodeName ?? '')
    return { secret, token: undefined, authorizer: this.#recovery, unrestricted: false }
  }

  /**
   * Resolves the token stored in a prepared query.
   * @throws MusterError ACL_NOT_FOUND (403) if the token does not exist
   */
  holderOf(secret: string): Caller | Promise<Caller> {
    return this.of(secret, true)
  }

  /** The token that filters DNS answers; '' if unset. */
  get dnsToken(): string {
    return this.#deps?.tokens.dns ?? ''
  }

  /** The token added to a forwarded request that has none; '' if unset. */
  get defaultToken(): string {
    return this.#deps?.tokens.default ?? ''
  }
}

/**
 * Returns a request's token, or '' if it has none. In order of precedence: `?token=`, `X-Consul-Token`, a bearer token.
 */
export const secretOf = (query: Query, header: (name: string) => string | undefined): string =>
  query.first('token') || tokenFromHeader((header(tokenHeader) ?? '') || bearerIn(header('authorization') ?? ''))

const bearerIn = (authorization: string): string =>
  authorization === '' ? '' : (/^bearer[ \t]+(\S+)[ \t]*$/i.exec(authorization)?.[1] ?? '')

/** Returns the token from raw headers; undefined if a token header is duplicated. */
function secretIn(headers: HeaderList): string | undefined {
  let own: string | undefined
  let authorization: string | undefined
  for (let i = 0; i < headers.length; i += 2) {
    const name = headers[i] ?? ''
    if (name.length === tokenHeader.length && name.toLowerCase() === tokenHeader) {
      if (own !== undefined) return undefined
      own = headers[i + 1] ?? ''
    } else if (name.length === 13 && name.toLowerCase() === 'authorization') {
      if (authorization !== undefined) return undefined
      authorization = headers[i + 1] ?? ''
    }
  }
  return tokenFromHeader(own === undefined || own === '' ? bearerIn(authorization ?? '') : own)
}

import { everybody, recoveryAuthorizer, type Refusals } from '../../acl/index.js'
import type { Caller } from '../../common/access.js'
import { sameSecret } from '../../common/same-secret.js'
import { tokenFromHeader, tokenHeader } from '../../common/token-header.js'
import { aclDisabled } from './acl-disabled.js'
import type { AgentToken } from '../../config/index.js'
import type { HeaderList } from '../header-list.js'
import type { Query } from '../request/query.js'

/** Says what the holder of a secret may do, from the catalog or by asking a server. */
export interface RightsSource {
  /** @throws MusterError ACL_NOT_FOUND (403) for a token that there is not */
  of(secret: string): Caller | Promise<Caller>
  /** Given where tokens are cached: looks one up again. Never rejects. */
  refresh?(secret: string): Promise<void>
}

/** How access control is done here. */
export interface AccessParts {
  readonly rights: RightsSource
  /** The tokens that this agent has itself, '' for none. Asked on each use, since they may be set. */
  readonly tokens: {
    /** Of requests that bring none. */
    readonly default: string
    /** What helps on this agent alone, also while no token can be looked up. */
    readonly agentRecovery: string
    /** `keep`: also over a restart, where the settings leave that open. Returns whether it is. */
    set(kind: AgentToken, secret: string, keep: boolean): Promise<boolean>
  }
  readonly nodeName: string
  /** Remembers and logs what is refused. */
  readonly refusals: Refusals
}

/** What rules are about that has names, all of it. */
const named = ['agent', 'event', 'key', 'node', 'query', 'service', 'session'] as const

/** Tells whose a request is. */
export class Callers {
  readonly #parts: AccessParts | undefined
  readonly #readers = new WeakMap<Caller['authorizer'], string>()
  #recovery: Caller['authorizer'] | undefined

  /** @param parts undefined where access control is off */
  constructor(parts: AccessParts | undefined) {
    this.#parts = parts
  }

  /** Whether requests have to be asked whose they are. */
  get enforced(): boolean {
    return this.#parts !== undefined
  }

  /**
   * Whose a request is. One that another agent handed on carries all that counts of its client, so this agent's own
   * token is not added to it.
   * @throws MusterError ACL_NOT_FOUND (403) for a token that there is not
   */
  of(secret: string, handedOn: boolean): Caller | Promise<Caller> {
    if (this.#parts === undefined) return everybody
    const { tokens } = this.#parts
    const used = secret === '' && !handedOn ? tokens.default : secret
    if (tokens.agentRecovery !== '' && !handedOn && sameSecret(used, tokens.agentRecovery))
      return this.#recovering(used)
    return this.#parts.rights.of(used)
  }

  /**
   * The same for callers who are given the same answer to every request that only reads: they may read the same, and
   * are told alike that something was left out. Answers that are kept by request line are kept by this as well. ''
   * where access control is off.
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
      known = `${authorizer.view(...named)}${whole.map(Number).join('')}`
      this.#readers.set(authorizer, known)
    }
    return `${known}${secret === '' ? '-' : '+'}`
  }

  /**
   * The same for whoever sends a request with these headers; undefined when that takes a closer look: there is no such
   * token, or another agent has to be asked.
   */
  readerWith(headers: HeaderList, handedOn: boolean): string | undefined {
    if (this.#parts === undefined) return ''
    const secret = secretIn(headers)
    if (secret === undefined) return undefined
    try {
      const caller = this.of(secret, handedOn)
      if (!(caller instanceof Promise)) return this.readerOf(caller)
      // Whoever takes the closer look asks again, and hears of a refusal.
      caller.catch(() => undefined)
      return undefined
    } catch {
      return undefined
    }
  }

  /**
   * Sets a token of this agent; '' clears it.
   * @param keep over a restart too, where the settings leave that open
   * @returns whether it is kept so
   * @throws MusterError ACL_DISABLED (401) where access control is off, AGENT_NOT_SAVED
   */
  async setAgentToken(kind: AgentToken, secret: string, keep: boolean): Promise<boolean> {
    if (this.#parts === undefined) throw aclDisabled()
    return this.#parts.tokens.set(kind, secret, keep)
  }

  /** Updates the cached permissions of a caller, on an agent that caches them. */
  async refresh({ secret, token }: Caller): Promise<void> {
    // The recovery token has no accessor, and must not leave this agent.
    if (token !== undefined) await this.#parts?.rights.refresh?.(secret)
  }

  /** A request failed: where that is for want of rights, it is remembered. */
  failed(error: unknown, where: { readonly method: string; readonly path: string }): void {
    this.#parts?.refusals.note(error, where)
  }

  #recovering(secret: string): Caller {
    this.#recovery ??= recoveryAuthorizer(this.#parts?.nodeName ?? '')
    return { secret, token: undefined, authorizer: this.#recovery, unrestricted: false }
  }

  /**
   * What the holder of a token may do that a prepared query brings.
   * @throws MusterError ACL_NOT_FOUND (403) for a token that there is not
   */
  holderOf(secret: string): Caller | Promise<Caller> {
    return this.of(secret, true)
  }

  /** The token that a request goes on to another agent with, where it brings none: this agent's; '' for none. */
  get defaultToken(): string {
    return this.#parts?.tokens.default ?? ''
  }
}

/** The token that a request brings; '' for none. The first of these counts: `?token=`, its own header, a bearer. */
export const secretOf = (query: Query, header: (name: string) => string | undefined): string =>
  query.first('token') || tokenFromHeader((header(tokenHeader) ?? '') || bearerIn(header('authorization') ?? ''))

const bearerIn = (authorization: string): string =>
  authorization === '' ? '' : (/^bearer[ \t]+(\S+)[ \t]*$/i.exec(authorization)?.[1] ?? '')

/** The token in headers as they came; undefined where one stands twice. */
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

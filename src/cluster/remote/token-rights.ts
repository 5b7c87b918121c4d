import { AuthorizerCache, type DefaultPolicy, type Part } from '../../acl/index.js'
import type { Caller } from '../../common/access.js'
import type { Clock } from '../../common/clock.js'
import { MusterError } from '../../common/errors.js'
import { keepNewest } from '../../common/keep-newest.js'
import { fieldsOf } from '../../common/plain-data.js'
import { Shape, type CallTerms, type RpcServer } from '../../rpc/index.js'
import type { ServerPool } from './server-pool.js'

/** What a server says of the holder of a token: all that another agent needs to decide as the server does. */
export interface DescribedToken {
  /** Undefined for callers without a token, before there is anything builtin. */
  readonly accessor: string | undefined
  /** In ms since 1970. */
  readonly expires?: number
  readonly defaultPolicy: DefaultPolicy
  readonly parts: readonly Part[]
}

const method = 'acl/token'
const terms: CallTerms = {
  from: 'agents',
  needs: { decidedInside: 'any token may query its own permissions' },
  shows: 'nothing secret',
  anyServer: true,
}
/** More parts than any token has. */
const maxParts = 10_000

/** Tells client agents what the token of the call may do. */
export function registerTokenRights(server: RpcServer, describe: (secret: string) => unknown): void {
  server.handle(method, terms, async (_body, { who }) => describe((await who()).secret))
}

/** How an agent without a catalog knows what the holders of tokens may do. */
export interface RemoteRightsParts {
  readonly pool: Pick<ServerPool, 'call'>
  /** How long an answer counts, in ms; 0: it is asked for each time. */
  readonly ttl: number
  /** What holds while no server answers. */
  readonly downPolicy: 'allow' | 'deny' | 'extend-cache' | 'async-cache'
  /** What holds where no server has ever said what a token may do. */
  readonly defaultPolicy: DefaultPolicy
  readonly clock: Clock
}

/** What is known of a token: whose it is, or that there is none. */
interface Known {
  readonly caller: Caller | MusterError
  readonly until: number
  readonly expires: number
}

/** Tokens that an agent remembers: the clients of one machine, with much room. */
const maxTokens = 4096
/** ms that a server has for the answer. */
const timeoutMs = 3000
/** ms after which a token is looked for again that there was not: it may have been made since. */
const unknownFor = 1000
/** ms between two questions for a token while no server answers. */
const retryMs = 1000

/**
 * What the holders of tokens may do, asked of the servers and remembered for a while. However many requests bring a
 * token at once, it is asked for once.
 */
export class RemoteRights {
  readonly #parts: RemoteRightsParts
  readonly #known = new Map<string, Known>()
  readonly #asking = new Map<string, Promise<Caller>>()
  readonly #authorizers = {
    allow: new AuthorizerCache('allow'),
    deny: new AuthorizerCache('deny'),
  }

  constructor(parts: RemoteRightsParts) {
    this.#parts = parts
  }

  /**
   * Whose a request with this secret is; '' for one without a token.
   * @throws MusterError ACL_NOT_FOUND (403) for a token that there is not
   */
  readonly of = (secret: string): Caller | Promise<Caller> => {
    const known = this.#known.get(secret)
    if (known !== undefined && this.#counts(known)) return callerOf(known)
    if (this.#parts.downPolicy !== 'async-cache' || known === undefined || this.#hasExpired(known))
      return this.#ask(secret)
    // The next request has the answer; a refusal of this one is nobody's.
    this.#ask(secret).catch(() => undefined)
    return callerOf(known)
  }

  /**
   * Sees to it that {@link RemoteRights.known} has an answer, be it that there is no such token. Undefined: it has one
   * already.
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
   * The same as it was known last, without asking anybody: for who has asked {@link RemoteRights.of} before.
   * @throws MusterError ACL_NOT_FOUND (403) for a token that there is not; NOT_READY for one that was not asked for
   */
  known(secret: string): Caller {
    const known = this.#known.get(secret)
    if (known === undefined) throw new MusterError('NOT_READY', 'the token has not been resolved yet')
    return callerOf(known)
  }

  /** What the holder of a token may do as it was known last; undefined where that is nothing, or not known. */
  authorizerOf(secret: string): Caller['authorizer'] | undefined {
    const caller = this.#known.get(secret)?.caller
    return caller instanceof MusterError ? undefined : caller?.authorizer
  }

  /** The secret of a token that was brought here, by its accessor; undefined for one that is remembered no more. */
  secretOf(accessor: string): string | undefined {
    for (const [secret, { caller }] of this.#known)
      if (!(caller instanceof MusterError) && caller.token?.accessor === accessor) return secret
    return undefined
  }

  #counts({ until }: Known): boolean {
    return this.#parts.clock.monotonic() < until
  }

  #hasExpired({ expires }: Known): boolean {
    return this.#parts.clock.now() >= expires
  }

  #ask(secret: string): Promise<Caller> {
    const asking =
      this.#asking.get(secret)
      ?? this.#askServers(secret).finally(() => {
        this.#asking.delete(secret)
      })
    this.#asking.set(secret, asking)
    return asking
  }

  /** Looks a token up again before its cache entry expires. If no server responds, the entry stays. */
  async refresh(secret: string): Promise<void> {
    await this.#fetch(secret).catch(() => undefined)
  }

  async #askServers(secret: string): Promise<Caller> {
    const known = await this.#fetch(secret)
    return known === undefined ? this.#whileDown(secret) : callerOf(known)
  }

  /** Caches what a server says of a token; undefined when none responds. */
  async #fetch(secret: string): Promise<Known | undefined> {
    const { pool, ttl } = this.#parts
    try {
      const answer = await pool.call(method, {}, { timeout: timeoutMs, mayRepeat: true, token: secret })
      const described = readDescribed(answer)
      const { defaultPolicy, parts, accessor, expires = Infinity } = described
      const caller: Caller = {
        secret,
        token: accessor === undefined ? undefined : { accessor },
        authorizer: this.#authorizers[defaultPolicy].get(parts),
        unrestricted: false,
      }
      return this.#keep(secret, { caller, expires }, Math.min(ttl, expires - this.#parts.clock.now()))
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      if (isAnswer(error)) return this.#keep(secret, { caller: error, expires: Infinity }, Math.min(ttl, unknownFor))
      return undefined
    }
  }

  #keep(secret: string, known: Pick<Known, 'caller' | 'expires'>, ttl: number): Known {
    const kept = { ...known, until: this.#parts.clock.monotonic() + ttl }
    this.#known.delete(secret)
    this.#known.set(secret, kept)
    keepNewest(this.#known, maxTokens)
    return kept
  }

  /** What holds while no server answers. It is asked again before long, and not for each request. */
  #whileDown(secret: string): Caller {
    const { downPolicy, defaultPolicy } = this.#parts
    const known = this.#known.get(secret)
    const isExtended = downPolicy === 'extend-cache' || downPolicy === 'async-cache'
    if (isExtended && known !== undefined && !this.#hasExpired(known)) {
      return callerOf(this.#keep(secret, known, retryMs))
    }
    const authorizer = this.#authorizers[isExtended ? defaultPolicy : downPolicy].get([])
    const caller: Caller = { secret, token: undefined, authorizer, unrestricted: false, unresolved: true }
    return callerOf(this.#keep(secret, { caller, expires: Infinity }, retryMs))
  }
}

/** @throws MusterError what a server said of a token that there is not */
function callerOf({ caller }: Pick<Known, 'caller'>): Caller {
  if (caller instanceof MusterError) throw caller
  return caller
}

/** Whether a server has looked at the token, and not only failed to. */
const isAnswer = ({ code }: MusterError): boolean => code.startsWith('ACL_')

/** @throws MusterError CLUSTER_MESSAGE */
function readDescribed(body: unknown): DescribedToken {
  const answer = new Shape(body, 'a token description')
  return {
    accessor: answer.optionalText('accessor'),
    ...(answer.has('expires') && { expires: answer.number('expires') }),
    defaultPolicy: answer.text('defaultPolicy') === 'allow' ? 'allow' : 'deny',
    parts: answer.list('parts', maxParts, readPart),
  }
}

function readPart(value: unknown): Part {
  const { id, policy, rules, language } = fieldsOf(value)
  if (typeof id !== 'string' || typeof policy !== 'string' || typeof rules !== 'string')
    throw new MusterError('CLUSTER_MESSAGE', 'a policy of a token is missing its rules', { status: 400 })
  return { id, policy, rules, language: language === 'legacy' ? 'legacy' : 'current' }
}

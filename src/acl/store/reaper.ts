import type { Clock } from '../../lib/async/clock.js'
import { errorMessage } from '../../lib/errors.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import type { CatalogReads, CatalogWrites } from '../../catalog/api.js'
import { reapTokens } from './commands/token.js'
import { isLive } from '../../catalog/acl/token-validity.js'
import type { Token } from '../../catalog/acl/types.js'

/** The subset of the telemetry logger that the reaper uses. */
export interface TokenReaperLog {
  warn(message: string, fields: Readonly<Record<string, unknown>>): void
}

export interface TokenReaperDeps {
  readonly catalog: Pick<CatalogReads, 'tokens' | 'authMethods' | 'wait'> & Pick<CatalogWrites, 'execute'>
  readonly clock: Clock
  readonly log?: TokenReaperLog
}

/** Tokens per transaction. Each takes three keys, and an external etcd allows 128 operations. */
const maxBatchSize = 40
/** Tokens per round, as in Consul, so that other writes are not starved. */
const maxPerRound = 4096
/** Minimum milliseconds between rounds, since hundreds of tokens may be created per second. */
const minWait = 1000
/** Maximum milliseconds between rounds. */
const maxWait = 24 * 3_600_000

/**
 * Deletes expired tokens and tokens whose auth method is gone, within about a second. Runs on one server until closed.
 */
export const startTokenReaper = (deps: TokenReaperDeps): { close(): void } =>
  untilClosed(closed => new TokenReaper(deps, closed).run())

class TokenReaper {
  readonly #deps: TokenReaperDeps
  readonly #closed: AbortSignal
  /** Index of the auth method table at the last scan for orphaned tokens. */
  #methodsAt = 0

  constructor(deps: TokenReaperDeps, closed: AbortSignal) {
    this.#deps = deps
    this.#closed = closed
  }

  async run(): Promise<void> {
    const { catalog, clock } = this.#deps
    while (!this.#closed.aborted) {
      const seen = catalog.tokens.topics.all().index
      const isDone = await this.#round()
      await pause(clock, minWait, this.#closed)
      if (!isDone || this.#isClosed()) continue
      const [next] = catalog.tokens.expiring()
      const due = next?.expirationTime === undefined ? maxWait : next.expirationTime - clock.now()
      if (due > 0) await catalog.wait(catalog.tokens.topics.all(), seen, Math.min(due, maxWait), this.#closed)
    }
  }

  /** Deletes invalid tokens. Returns false on failure. */
  async #round(): Promise<boolean> {
    const { catalog, clock, log } = this.#deps
    try {
      const invalid = this.#reapable(clock.now()).slice(0, maxPerRound)
      for (let at = 0; at < invalid.length && !this.#isClosed(); at += maxBatchSize)
        await catalog.execute(reapTokens(invalid.slice(at, at + maxBatchSize), clock.now()), {
          reason: 'it has expired, or its auth method was deleted',
        })
      return true
    } catch (error) {
      if (!this.#isClosed()) log?.warn('failed to delete expired tokens; retrying', { error: errorMessage(error) })
      return false
    }
  }

  #reapable(now: number): readonly Token[] {
    const { tokens, authMethods } = this.#deps.catalog
    const expired: Token[] = []
    for (const token of tokens.expiring()) {
      if (token.expirationTime === undefined || token.expirationTime > now) break
      expired.push(token)
    }
    if (expired.length > 0) return expired
    const methodsAt = authMethods.topics.all().index
    if (methodsAt === this.#methodsAt) return []
    const orphans = tokens.all().filter(token => !isLive(this.#deps.catalog, token, now))
    if (orphans.length === 0) this.#methodsAt = methodsAt
    return orphans
  }

  #isClosed(): boolean {
    return this.#closed.aborted
  }
}

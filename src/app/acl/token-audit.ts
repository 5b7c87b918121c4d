import { maxTokensPerLookup, shortestTimings, type AreTokensUnknown } from '../../cluster/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { jittered } from '../../lib/async/jittered.js'
import { pause } from '../../lib/async/pause.js'
import { chunks } from '../../lib/data/chunks.js'
import { errorMessage } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { isInFiles, type TokenUse } from './token-uses.js'

/** How an agent's role finds out whether the servers know a token. */
export interface TokenLookup {
  readonly areUnknown: AreTokensUnknown
  /** Absent on a client agent. */
  readonly areUnknownInPrimary?: AreTokensUnknown
  /** The lease of members, which grows with the cluster. Absent on a server, whose lookups are local. */
  readonly leaseMs?: () => number
}

interface TokenAuditDeps {
  readonly uses: () => readonly TokenUse[]
  readonly lookup: TokenLookup
  readonly clock: Clock
  /** In [0, 1). */
  readonly random: () => number
  readonly log: Logger
}

interface TokenState {
  /** The last result of a lookup. A lookup that fails does not change it. */
  result: 'none' | 'known' | 'unknown'
  /** Whether a deployment has introduced the token, and the servers have not known it since. */
  isFromDeployment: boolean
  wasTried: boolean
}

/** The time between two rounds, in leases. A round thus costs less than a quarter of the agent's heartbeats. */
const roundIntervalLeases = 1.5
/** The pause before each lookup, in ms. It limits the rate of an agent with many tokens, or with many reloads. */
const lookupPauseMs = 250

const keyOf = ({ secret, isForPrimary }: TokenUse): string => `${isForPrimary === true ? 'primary' : 'local'} ${secret}`

/** Checks periodically that the servers know the tokens in the agent's configuration, including the idle ones. */
export class TokenAudit {
  readonly #deps: TokenAuditDeps
  readonly #closed = closingController()
  /** Aborted to start the next round early. */
  #wait = new AbortController()
  #states = new Map<string, TokenState>()

  constructor(deps: TokenAuditDeps) {
    this.#deps = deps
  }

  /** The first round waits too, because `muster init` creates an agent's tokens only after the agent has started. */
  start(): void {
    this.#track(false)
    void this.#run()
  }

  /** Call it when the configuration may have changed. Starts a round if a token is new, or was unknown. */
  update({ isDeployment }: { readonly isDeployment: boolean }): void {
    this.#track(isDeployment)
    if ([...this.#states.values()].some(({ result }) => result !== 'known')) this.#wait.abort()
  }

  /** Whether a deployment has introduced a token that has not been looked up yet. */
  get isPending(): boolean {
    return [...this.#states.values()].some(({ isFromDeployment, wasTried }) => isFromDeployment && !wasTried)
  }

  /** The current uses of the tokens that the servers do not know. */
  unknownUses(): readonly (TokenUse & Pick<TokenState, 'isFromDeployment'>)[] {
    if (![...this.#states.values()].some(({ result }) => result === 'unknown')) return []
    return this.#deps.uses().flatMap(use => {
      const state = this.#states.get(keyOf(use))
      return state?.result === 'unknown' ? { ...use, isFromDeployment: state.isFromDeployment } : []
    })
  }

  close(): void {
    this.#closed.abort()
    this.#wait.abort()
  }

  #track(isDeployment: boolean): readonly TokenUse[] {
    const uses = new Map(this.#deps.uses().map(use => [keyOf(use), use]))
    const stateOf = (key: string, { owner }: TokenUse): TokenState =>
      this.#states.get(key) ?? { result: 'none', isFromDeployment: isDeployment && isInFiles(owner), wasTried: false }
    this.#states = new Map([...uses].map(([key, use]) => [key, stateOf(key, use)]))
    return [...uses.values()]
  }

  async #run(): Promise<void> {
    const { lookup, clock, random } = this.#deps
    for (;;) {
      const intervalMs = roundIntervalLeases * (lookup.leaseMs?.() ?? shortestTimings.leaseMs)
      await pause(clock, jittered(intervalMs, 1 / 3, random()), this.#wait.signal)
      if (this.#closed.signal.aborted) return
      this.#wait = new AbortController()
      const uses = this.#track(false)
      const forPrimary = uses.filter(use => use.isForPrimary === true)
      const others = uses.filter(use => use.isForPrimary !== true)
      await this.#lookUp(others, lookup.areUnknown)
      if (lookup.areUnknownInPrimary !== undefined) await this.#lookUp(forPrimary, lookup.areUnknownInPrimary)
      // Servers that cannot respond must not hold up a deployment.
      for (const use of uses) this.#record(use, undefined)
    }
  }

  /** Stops at the first lookup that fails. */
  async #lookUp(uses: readonly TokenUse[], areUnknown: AreTokensUnknown): Promise<void> {
    const { clock, log } = this.#deps
    try {
      for (const batch of chunks(uses, maxTokensPerLookup)) {
        await pause(clock, lookupPauseMs, this.#closed.signal)
        if (this.#closed.signal.aborted) return
        const results = await areUnknown(batch.map(({ secret }) => secret))
        for (const [index, use] of batch.entries()) this.#record(use, results[index])
      }
    } catch (error) {
      log.debug('failed to check the configured tokens; retrying', { error: errorMessage(error) })
    }
  }

  /** @param isUnknown undefined if there is no result */
  #record(use: TokenUse, isUnknown: boolean | undefined): void {
    const state = this.#states.get(keyOf(use))
    if (state === undefined) return
    state.wasTried = true
    if (isUnknown === undefined) return
    state.result = isUnknown ? 'unknown' : 'known'
    state.isFromDeployment &&= isUnknown
  }
}

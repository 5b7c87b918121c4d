import { sameData } from '../common/plain-data.js'
import { settingKey, type AgentToken, type Settings } from '../config/index.js'
import type { Logger } from '../telemetry/index.js'
import { KeptTokens } from './kept-tokens.js'

/**
 * The tokens that an agent uses itself: those set over the API, else as the settings have them at the moment; '' where
 * there is none.
 */
export class AgentTokens {
  readonly #kept: KeptTokens
  readonly #set: Map<AgentToken, string>
  readonly #listeners = new Set<() => unknown>()
  #written: Settings['acl']['tokens']

  /** @throws MusterError AGENT_TOKENS_FILE where those of an earlier run cannot be read */
  constructor(settings: Settings, log: Logger) {
    this.#written = settings.acl.tokens
    this.#kept = new KeptTokens(settings)
    this.#set = new Map(this.#kept.all)
    for (const [kind, secret] of this.#set)
      if (this.#written[kind] !== '' && this.#written[kind] !== secret)
        log.warn('a token set through the API overrides the configured token', {
          setting: settingKey(`acl.tokens.${kind}`),
          hint: 'replace it with muster acl set-agent-token, or set it to "" and restart to use the configured token',
        })
  }

  update(settings: Settings): void {
    const before = this.#written
    this.#written = settings.acl.tokens
    if (!sameData(before, this.#written)) for (const run of this.#listeners) run()
  }

  /**
   * Sets one for as long as the agent runs; '' clears it. Resolves once nobody uses the one before.
   * @param keep whether it is to be there after a restart too, where the settings leave that open
   * @returns whether it will be
   * @throws MusterError AGENT_NOT_SAVED when it is set and could not be kept
   */
  async set(kind: AgentToken, secret: string, keep: boolean): Promise<boolean> {
    const before = this.#of(kind)
    this.#set.set(kind, secret)
    const told = before === secret ? [] : [...this.#listeners].map(run => run())
    try {
      return this.#kept.set(kind, secret, keep)
    } finally {
      await Promise.all(told)
    }
  }

  /** Calls `run` after a token was set to another one, until closed. The setting waits for a promise that it gives. */
  onSet(run: () => unknown): { close(): void } {
    this.#listeners.add(run)
    return {
      close: () => {
        this.#listeners.delete(run)
      },
    }
  }

  /** Of requests that bring none. */
  get default(): string {
    return this.#of('default')
  }

  /** Of this agent's node. */
  get agent(): string {
    return this.#of('agent') || this.default
  }

  /** Of services in files that name none. */
  get configFileServiceRegistration(): string {
    return this.#of('configFileServiceRegistration') || this.default
  }

  /** For copying the access rules of the primary datacenter. */
  get replication(): string {
    return this.#of('replication')
  }

  /** Of answers over DNS. */
  get dns(): string {
    return this.#of('dns') || this.default
  }

  /** What helps on this agent while no token can be looked up. */
  get agentRecovery(): string {
    return this.#of('agentRecovery')
  }

  #of(kind: AgentToken): string {
    return this.#set.get(kind) ?? this.#written[kind]
  }
}

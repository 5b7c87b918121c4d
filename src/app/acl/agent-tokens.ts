import { sameData } from '../../lib/data/plain-data.js'
import { settingKey, type AgentToken, type Settings } from '../../config/index.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { PersistedTokens } from './persisted-tokens.js'

/** The agent's own ACL tokens. A token set through the API overrides the configured one; '' means no token. */
export class AgentTokens {
  readonly #persisted: PersistedTokens
  readonly #set: Map<AgentToken, string>
  readonly #listeners = new Set<() => unknown>()
  readonly #log: Logger
  #configured: Settings['acl']['tokens']

  /** @throws MusterError AGENT_TOKENS_FILE if the persisted tokens cannot be read */
  constructor(settings: Settings, log: Logger) {
    this.#configured = settings.acl.tokens
    this.#persisted = new PersistedTokens(settings)
    this.#set = new Map(this.#persisted.all)
    this.#log = log
    this.#warnOfOverrides()
  }

  update(settings: Settings): void {
    const before = this.#configured
    this.#configured = settings.acl.tokens
    if (sameData(before, this.#configured)) return
    this.#warnOfOverrides()
    for (const run of this.#listeners) run()
  }

  /**
   * Sets a token for the lifetime of the agent; '' clears it. Resolves once the previous token is out of use.
   * @param persist requests persistence; `acl.enable_token_persistence` overrides it if set
   * @returns whether the token was persisted
   * @throws MusterError AGENT_NOT_SAVED if the token was set but could not be persisted
   */
  async set(kind: AgentToken, secret: string, keep: boolean): Promise<boolean> {
    const before = this.#of(kind)
    this.#set.set(kind, secret)
    const told = before === secret ? [] : [...this.#listeners].map(run => run())
    try {
      return this.#persisted.set(kind, secret, keep)
    } finally {
      await Promise.all(told)
    }
  }

  /** Calls `listener` after each token change, until closed. If it returns a promise, `set` waits for it. */
  onSet(run: () => unknown): { close(): void } {
    this.#listeners.add(run)
    return {
      close: () => {
        this.#listeners.delete(run)
      },
    }
  }

  /** Used for requests that carry no token. */
  get default(): string {
    return this.#of('default')
  }

  /** Used for this agent's node. */
  get agent(): string {
    return this.#of('agent') || this.default
  }

  /** Used for services in config files that specify no token. */
  get configFileServiceRegistration(): string {
    return this.#of('configFileServiceRegistration') || this.default
  }

  /** Used to replicate ACLs from the primary datacenter. */
  get replication(): string {
    return this.#of('replication')
  }

  /** Used for DNS queries. */
  get dns(): string {
    return this.#of('dns') || this.default
  }

  /** Grants access to this agent while tokens cannot be resolved. */
  get agentRecovery(): string {
    return this.#of('agentRecovery')
  }

  #warnOfOverrides(): void {
    for (const [kind, secret] of this.#set)
      if (this.#configured[kind] !== '' && this.#configured[kind] !== secret)
        this.#log.warn('a token set through the API overrides the configured token', {
          setting: settingKey(`acl.tokens.${kind}`),
          hint: 'replace it with muster acl set-agent-token, or set it to "" and restart to use the configured token',
        })
  }

  #of(kind: AgentToken): string {
    return this.#set.get(kind) ?? this.#configured[kind]
  }
}

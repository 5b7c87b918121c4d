import { sameData } from '../../lib/data/plain-data.js'
import { settingKey, type AgentToken, type Settings } from '../../config/index.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { PersistedTokens } from '../startup/persisted-tokens.js'

/** The agent's own ACL tokens. A token set through the API overrides the configured one; '' means no token. */
export class AgentTokens {
  readonly #persisted: PersistedTokens
  readonly #overrides: Map<AgentToken, string>
  readonly #listeners = new Set<() => unknown>()
  readonly #log: Logger
  #configured: Settings['acl']['tokens']

  /** @throws MusterError AGENT_TOKENS_FILE if the persisted tokens cannot be read */
  constructor(settings: Settings, log: Logger) {
    this.#configured = settings.acl.tokens
    this.#persisted = new PersistedTokens(settings)
    this.#overrides = new Map(this.#persisted.all)
    this.#log = log
    this.#warnAboutOverrides()
  }

  update(settings: Settings): void {
    const before = this.#configured
    this.#configured = settings.acl.tokens
    if (sameData(before, this.#configured)) return
    this.#warnAboutOverrides()
    for (const listener of this.#listeners) listener()
  }

  /**
   * Sets a token for the lifetime of the agent; '' clears it. Resolves once the previous token is out of use.
   * @param persist requests persistence; `acl.enable_token_persistence` overrides it if set
   * @returns whether the token was persisted
   * @throws MusterError AGENT_NOT_SAVED if the token was set but could not be persisted
   */
  async set(kind: AgentToken, secret: string, persist: boolean): Promise<boolean> {
    const before = this.#get(kind)
    this.#overrides.set(kind, secret)
    const notifications = before === secret ? [] : [...this.#listeners].map(listener => listener())
    try {
      return this.#persisted.set(kind, secret, persist)
    } finally {
      await Promise.all(notifications)
    }
  }

  /** Calls `listener` after each token change, until closed. If it returns a promise, `set` waits for it. */
  onSet(listener: () => unknown): { close(): void } {
    this.#listeners.add(listener)
    return {
      close: () => {
        this.#listeners.delete(listener)
      },
    }
  }

  /** The configured tokens, and those that override them. */
  get all(): readonly string[] {
    return [...Object.values(this.#configured), ...this.#overrides.values()]
  }

  /** Used for requests that carry no token. */
  get default(): string {
    return this.#get('default')
  }

  /** Used for this agent's node. */
  get agent(): string {
    return this.#get('agent') || this.default
  }

  /** Used for services in config files that specify no token. */
  get configFileServiceRegistration(): string {
    return this.#get('configFileServiceRegistration') || this.default
  }

  /** Used to replicate ACLs from the primary datacenter. */
  get replication(): string {
    return this.#get('replication')
  }

  /** Used for DNS queries. */
  get dns(): string {
    return this.#get('dns') || this.default
  }

  /** Grants access to this agent while tokens cannot be resolved. */
  get agentRecovery(): string {
    return this.#get('agentRecovery')
  }

  /** Returns a token without the fallback to the default token, and whether it was set through the API. */
  own(kind: AgentToken): { readonly secret: string; readonly isOverride: boolean } {
    return { secret: this.#get(kind), isOverride: this.#overrides.has(kind) }
  }

  #warnAboutOverrides(): void {
    for (const [kind, secret] of this.#overrides)
      if (this.#configured[kind] !== '' && this.#configured[kind] !== secret)
        this.#log.warn('a token set through the API overrides the configured token', {
          setting: settingKey(`acl.tokens.${kind}`),
          hint: 'replace it with muster acl set-agent-token, or set it to "" and restart to use the configured token',
        })
  }

  #get(kind: AgentToken): string {
    return this.#overrides.get(kind) ?? this.#configured[kind]
  }
}

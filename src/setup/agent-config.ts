import type { AgentHistory, ConfigFormat, ConfigLoad, Settings } from '../config/index.js'

/** The configuration with which the agent has started, and what it would find at its next start. */
export interface AgentConfig {
  readonly settings: Settings
  readonly initial: { readonly load: ConfigLoad }
  readonly paths: readonly string[]
  readonly format: ConfigFormat | undefined
  /**
   * The configuration that a restart would load if the data directory had these changes. Changes nothing.
   * @param defaultFlags values for flags that the agent was started without
   */
  preview(history?: Partial<AgentHistory>, defaultFlags?: Readonly<Record<string, string>>): ConfigLoad
  /** Reads what a data directory records about the agent's earlier runs. */
  readHistory(dataDir: string): AgentHistory
  /** Whether a data directory has an agent token that was set through the API. */
  hasPersistedAgentToken(dataDir: string): boolean
}

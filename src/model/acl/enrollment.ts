import type { AgentTokenKind } from './agent-token-names.js'

/** The settings that all agents of a datacenter share. An agent receives them when it enrolls. */
export interface ClusterSettings {
  readonly datacenter: string
  readonly primaryDatacenter: string
  readonly domain: string
  readonly defaultPolicy: string
  readonly downPolicy: string
  readonly enableKeyListPolicy: boolean
  readonly enableTokenReplication: boolean
}

/** What a server grants to a machine that enrolls. */
export interface EnrollmentGrant extends ClusterSettings {
  /** The encryption key for a server, or else the join key. */
  readonly key: string
  /** The cluster ports of the servers, as `host:port`. */
  readonly servers: readonly string[]
}

export type AgentSecrets = Readonly<Record<AgentTokenKind, string>>

/** What an enrolled agent has in its data directory. */
export interface AgentEnrollment extends EnrollmentGrant {
  readonly node: string
  readonly server: boolean
  readonly secrets: AgentSecrets
  /** The local address from which it reached a server. */
  readonly address: string
  /** A new host name under which the agent has failed to enroll, so that it still uses this enrollment. */
  readonly retainedFor?: string | undefined
  /** The servers have found the machine that this enrollment was copied from. */
  readonly isCopy?: boolean | undefined
}

/** What a server contributes to a join token. `ca` is the public key of the servers' current CA. */
export interface JoinTokenIssuer {
  ca(): string | undefined
  /** @throws MusterError JOIN_TOKENS_UNAVAILABLE */
  prepare(): { readonly ca: string; readonly addresses: readonly string[] }
}

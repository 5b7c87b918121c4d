// Autopilot's rules, as pure functions: which Raft servers are healthy, and which dead ones are safe to remove.

import type { AutopilotConfiguration, ServerHealth } from '../../types.js'

export interface LeaderPosition {
  readonly term: number
  readonly index: number
}

/**
 * Whether a server is healthy by autopilot's rules: alive, in contact with the leader, in the leader's term and not far
 * behind.
 */
export function isHealthy(
  { status, lastContact, lastTerm, lastIndex }: Pick<ServerHealth, 'status' | 'lastContact' | 'lastTerm' | 'lastIndex'>,
  { term, index }: LeaderPosition,
  configuration: AutopilotConfiguration,
): boolean {
  return (
    status === 'alive'
    && lastContact !== undefined
    && lastContact <= configuration.lastContactThreshold
    && lastTerm === term
    && index - lastIndex <= configuration.maxTrailingLogs
  )
}

export const quorum = (voters: number): number => Math.floor(voters / 2) + 1

/** Returns how many more voters can fail without losing the quorum. */
export function failureTolerance(servers: readonly Pick<ServerHealth, 'voter' | 'healthy'>[]): number {
  const voters = servers.filter(({ voter }) => voter)
  return Math.max(0, voters.filter(({ healthy }) => healthy).length - quorum(voters.length))
}

/** A candidate for removal. `responds` means that its etcd currently counts toward the quorum. */
export interface RemovalCandidate {
  readonly id: string
  readonly voter: boolean
  readonly dead: boolean
  readonly responds: boolean
}

/**
 * Returns the dead servers that can be removed from Raft, in order. Dead learners always qualify. Fewer than half of
 * the voters are removed, never below `minQuorum`, and only if the responding voters are a majority before and after
 * each removal.
 */
export function removableServers(servers: readonly RemovalCandidate[], minQuorum: number): readonly string[] {
  const learners = servers.filter(({ voter, dead }) => dead && !voter).map(({ id }) => id)
  const voters = servers.filter(({ voter }) => voter)
  const responding = voters.filter(({ responds }) => responds).length
  const removable: string[] = []
  const maxRemovable = Math.floor((voters.length - 1) / 2)
  for (const { id, dead } of voters) {
    const remaining = voters.length - removable.length
    if (!dead || removable.length >= maxRemovable || remaining - 1 < minQuorum || responding < quorum(remaining))
      continue
    removable.push(id)
  }
  return [...learners, ...removable]
}

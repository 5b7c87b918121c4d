import type { Readiness } from './api.js'

/** Readiness levels in order. Each implies the previous one. */
export const readinessLevels = ['started', 'serving', 'writable'] as const
/**
 * `started`: the agent is listening and has loaded its local state, which is what service managers wait for. `serving`:
 * DNS queries and `?stale` reads succeed. `writable`: registrations succeed.
 */
export type ReadinessLevel = (typeof readinessLevels)[number]

export const isReadinessLevel = (text: string): text is ReadinessLevel => readinessLevels.some(level => level === text)

export interface ReadinessFacts {
  readonly agent: Readiness
  /** Whether the catalog exists only in this process and serves nothing before the first sync. */
  readonly singleServer: boolean
  readonly loaded: boolean
  /**
   * Whether writes can succeed: depends on the agent's own store, the majority of the servers, or the server it uses.
   */
  readonly cluster:
    | { readonly writable: true }
    | { readonly writable: false; readonly serving: boolean; readonly reason: string; readonly hint: string }
}

/** Ready, or a one-sentence reason and a hint. */
export type LevelResult =
  | { readonly ready: true }
  | { readonly ready: false; readonly reason: string; readonly hint: string }

export function readyAt(level: ReadinessLevel, { agent, singleServer, loaded, cluster }: ReadinessFacts): LevelResult {
  const restored = agent.ready || agent.restored === true
  if (!restored) return notReady(agent.reason, 'wait for it, for example with "muster ready -wait=30s"')
  if (level === 'started') return { ready: true }
  // The leader check gives the most precise reason for a missing catalog.
  if (!cluster.writable && (level === 'writable' || !cluster.serving)) return notReady(cluster.reason, cluster.hint)
  if (!loaded) return notReady('the catalog is being loaded', 'wait for it')
  if (!agent.ready && (singleServer || level === 'writable'))
    return notReady(agent.reason, 'wait for it, or check the log for the cause')
  return { ready: true }
}

const notReady = (reason: string, hint: string): LevelResult => ({ ready: false, reason, hint })

import { MessageReader } from '../rpc/index.js'
import type { FormationState } from '../bootstrap/types.js'
import type { ClusterReadiness, LostContact } from '../types.js'

/**
 * How long a majority may be silent before this server counts as partitioned: two probes a second apart, plus time for
 * their responses.
 */
const maxSilenceMs = 4000

export interface ServerFacts {
  /** The formation state, or undefined with an external etcd. */
  readonly state: FormationState | undefined
  /** Whether it knows a leader. */
  readonly led: boolean
  /** Milliseconds since a majority last responded, or undefined if none has since startup. */
  readonly silence: number | undefined
  readonly loaded: boolean
  /** Whether etcd rejects writes because its space quota is exhausted. */
  readonly full: boolean
  /** Whether the disk of this server's own etcd is full. Called only while there is no leader. */
  readonly isDiskFull?: () => boolean
  /** The auto-join errors of `retry_join`. They appear only in the problem list, since the readiness is public. */
  readonly lookupFailures?: readonly string[]
  /** Wall-clock milliseconds. */
  readonly now: number
  /** IDs of the agents that responded directly in the last few seconds. */
  readonly heard: readonly string[]
}

/** Returns whether a server can serve writes and, if not, the reason and what to do. */
export function serverReadiness(facts: ServerFacts): ClusterReadiness {
  const { state, loaded, full, heard, silence, now } = facts
  const at = {
    writable: false,
    serving: loaded,
    heard,
    ...(silence !== undefined && { since: now - silence }),
  } as const
  if (state?.phase === 'waiting' && state.conflict !== undefined)
    return { ...at, reason: `the cluster has not formed: ${state.conflict.message}`, hint: state.conflict.hint ?? '' }
  if (state?.phase === 'waiting') {
    return {
      ...at,
      reason: `the cluster has not formed: ${state.known.length} of the ${state.expect} servers that bootstrap_expect waits for are known`,
      hint: 'start the other servers and point each at one of them with -retry-join or "muster join"',
    }
  }
  if (state?.phase === 'forming' || state?.phase === 'entering')
    return {
      ...at,
      reason: 'this server is becoming part of the cluster',
      hint: 'wait for it to finish; check its log for the cause of a delay',
    }
  if (state?.phase === 'left')
    return {
      ...at,
      reason: 'this server has left the cluster',
      hint: 'start it with -rejoin to make it a member again',
    }
  if (!seesQuorum(facts) && facts.isDiskFull?.() === true)
    return {
      ...at,
      reason: 'there is no leader: the disk of the data directory is full, so etcd cannot run',
      hint: 'free space on that disk; etcd restarts automatically',
    }
  if (!seesQuorum(facts)) {
    const last =
      silence === undefined
        ? 'has not answered since the start of this agent'
        : `was last heard ${timeOf(now - silence)}`
    const majority = state === undefined ? 'the etcd' : 'a majority of the servers'
    return {
      ...at,
      reason: `there is no leader: ${majority} ${last}`,
      hint:
        state === undefined
          ? 'check that store.etcd.endpoints are reachable and have a leader'
          : 'start the servers that are down, or check their disks and the network between them: "muster operator raft list-peers -stale" lists them',
    }
  }
  if (!loaded) return { ...at, reason: 'the catalog is being loaded', hint: 'wait for it' }
  if (full)
    return {
      ...at,
      reason: 'etcd rejects writes because its space quota is exhausted',
      hint: 'delete keys or raise store.etcd.quota; the log shows what the agent is doing about it',
    }
  return { writable: true }
}

/** Returns when contact with the majority was lost, or undefined while there is contact. */
export function serverUnheard(facts: ServerFacts): LostContact | undefined {
  const { state, silence, now, heard } = facts
  if ((state !== undefined && state.phase !== 'member') || seesQuorum(facts)) return undefined
  return { ...(silence !== undefined && { since: now - silence }), heard }
}

const seesQuorum = ({ led, silence }: ServerFacts): boolean => led && silence !== undefined && silence < maxSilenceMs

const timeOf = (ms: number): string => new Date(ms).toISOString()

/**
 * Parses the response to `member/standing`.
 * @throws MusterError CLUSTER_MESSAGE
 */
export function readServerReadiness(body: unknown): ClusterReadiness {
  const read = new MessageReader(body, 'the readiness of a server')
  if (read.flag('writable')) return { writable: true }
  return {
    writable: false,
    serving: read.flag('serving'),
    reason: read.text('reason'),
    hint: read.text('hint'),
    heard: read.list('heard', 64, String),
    ...(read.has('since') && { since: read.number('since') }),
  }
}

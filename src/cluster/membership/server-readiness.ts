import { asMessageText, items, text } from '../rpc/index.js'
import type { FormationState } from '../bootstrap/types.js'
import { summarizeFailures, type JoinFailure } from '../join-failure.js'
import { fixedTimings } from '../timings.js'
import type { ClusterReadiness, LostContact } from '../types.js'
import { boolean, encode, number, object, optional, renamed, withEncoder } from '../../lib/json/decoders.js'

/*
 * A server's readiness: whether it can serve writes and, if not, the reason and a remedy for the operator.
 */

export interface ServerReadinessInput {
  /** How far this server is in bootstrapping or joining the Raft cluster; undefined with an external etcd. */
  readonly state: FormationState | undefined
  /** Whether it knows a leader. */
  readonly hasLeader: boolean
  /** Milliseconds since a majority last responded, or undefined if none has since startup. */
  readonly msSinceQuorum: number | undefined
  /** Whether the catalog is loaded. */
  readonly loaded: boolean
  /** Whether etcd rejects writes because its space quota is exhausted. */
  readonly isQuotaExhausted: boolean
  /** Whether the disk of this server's own etcd is full. Called only while there is no leader. */
  readonly isDiskFull?: () => boolean
  /** Whether this server's own etcd is down because writes to its directory fail. Called like `isDiskFull`. */
  readonly isDiskFailing?: () => boolean
  /** The auto-join errors of `retry_join`. Only `readinessProblems` reports them, since the readiness is public. */
  readonly lookupFailures?: readonly string[]
  /** What is known to prevent it from joining, or from reaching a leader. */
  readonly failures?: () => readonly JoinFailure[]
  /** Wall-clock milliseconds. */
  readonly now: number
  /** IDs of the agents that responded directly in the last few seconds. */
  readonly reachable: readonly string[]
}

/** Returns whether a server can serve writes and, if not, the reason and what to do. */
export function serverReadiness(input: ServerReadinessInput): ClusterReadiness {
  const { state, loaded, isQuotaExhausted, reachable, msSinceQuorum, now } = input
  const notWritable = {
    writable: false,
    serving: loaded,
    reachable,
    ...(msSinceQuorum !== undefined && { since: now - msSinceQuorum }),
  } as const
  if (state !== undefined && state.phase !== 'member') {
    const { reason, hint } = explainFormation(state)
    // Any other hint is a guess, which a known cause replaces.
    const isKnown = state.phase === 'waiting' && (state.conflict ?? state.rejoinHint) !== undefined
    const known = summarizeFailures([{ reason, hint: isKnown ? hint : undefined }, ...(input.failures?.() ?? [])])
    return { ...notWritable, reason: known.reason, hint: known.hint || hint }
  }
  if (!hasQuorum(input) && input.isDiskFull?.() === true)
    return {
      ...notWritable,
      reason: 'there is no leader: the disk of the data directory is full, so etcd cannot run',
      hint: 'free space on that disk; etcd restarts automatically',
    }
  if (!hasQuorum(input) && input.isDiskFailing?.() === true)
    return {
      ...notWritable,
      reason: 'there is no leader: writes to the data directory fail, so etcd cannot run',
      hint: 'follow the remedy of the problem write-failed; etcd restarts automatically',
    }
  if (!hasQuorum(input)) {
    const failures = input.failures?.() ?? []
    const { reason } = summarizeFailures([
      { reason: `there is no leader: ${silenceText(input)}`, hint: undefined },
      ...failures,
    ])
    const hint =
      state === undefined
        ? 'check that store.etcd.endpoints are reachable and have a leader'
        : 'start the servers that are down, or check their disks and the network between them: "muster operator raft list-peers -stale" lists them; if a majority is lost for good, recover with raft/peers.json, as docs/servers.md describes'
    return { ...notWritable, reason, hint: [summarizeFailures(failures).hint, hint].filter(Boolean).join('; ') }
  }
  if (!loaded) return { ...notWritable, reason: 'the catalog is being loaded', hint: 'wait for it' }
  if (isQuotaExhausted)
    return {
      ...notWritable,
      reason: 'etcd rejects writes because its space quota is exhausted',
      hint: 'delete keys or raise store.etcd.quota; the log shows what the agent is doing about it',
    }
  return { writable: true }
}

function explainFormation(state: Exclude<FormationState, { readonly phase: 'member' }>): {
  readonly reason: string
  readonly hint: string
} {
  if (state.phase === 'left')
    return { reason: 'this server has left the cluster', hint: 'start it with -rejoin to make it a member again' }
  if (state.phase === 'waiting') {
    const { conflict, rejoinHint, known, expect } = state
    if (rejoinHint !== undefined)
      return { reason: 'this server has left its cluster or lost its data, and has not rejoined', hint: rejoinHint }
    if (conflict !== undefined)
      return { reason: `the cluster has not formed: ${conflict.message}`, hint: conflict.hint ?? '' }
    return {
      reason:
        known.length >= expect
          ? 'this server has not joined a cluster'
          : `the cluster has not formed: ${known.length} of the ${expect} servers that bootstrap_expect waits for are known`,
      hint: 'start the other servers and point each at one of them with -retry-join or "muster join"',
    }
  }
  if (state.voters !== undefined)
    return {
      reason: `the cluster has not formed: ${state.voters.count} of the ${state.voters.needed} required servers (a majority of bootstrap_expect) have joined Raft`,
      hint: 'check the problems of the other servers; to continue without them, restart this one with a lower bootstrap_expect',
    }
  // `forming` is bootstrapping or recovering a cluster, and `entering` is joining one.
  return {
    reason: 'this server is becoming part of the cluster',
    hint: 'wait for it to finish; check its log for the cause of a delay',
  }
}

function silenceText({ state, msSinceQuorum, now }: ServerReadinessInput): string {
  const last =
    msSinceQuorum === undefined
      ? 'has not answered since the start of this agent'
      : `was last heard ${timeOf(now - msSinceQuorum)}`
  const majority = state === undefined ? 'the etcd' : 'a majority of the servers'
  return `${majority} ${last}`
}

/** Returns when contact with the majority was lost, or undefined while there is contact. */
export function serverLostContact(input: ServerReadinessInput): LostContact | undefined {
  const { state, msSinceQuorum, now, reachable } = input
  if ((state !== undefined && state.phase !== 'member') || hasQuorum(input)) return undefined
  return { ...(msSinceQuorum !== undefined && { since: now - msSinceQuorum }), reachable }
}

const hasQuorum = ({ hasLeader, msSinceQuorum }: ServerReadinessInput): boolean =>
  hasLeader && msSinceQuorum !== undefined && msSinceQuorum < fixedTimings.unreadyAfterMs

const timeOf = (ms: number): string => new Date(ms).toISOString()

const writableFlag = object({ writable: boolean })
const unreadiness = object({
  serving: boolean,
  reachable: renamed('heard', items(String, 64)),
  reason: withEncoder(text, asMessageText),
  hint: withEncoder(text, asMessageText),
  since: optional(number),
})

export const clusterReadiness = withEncoder<ClusterReadiness>(
  value => (writableFlag(value).writable ? { writable: true } : { writable: false, ...unreadiness(value) }),
  readiness => (readiness.writable ? readiness : encode(unreadiness, readiness)),
)

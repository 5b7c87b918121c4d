import type { Absence } from '../../../catalog/index.js'
import { maxAbsenceMs, maxIsolationHoldMs, fixedTimings, type Timings } from '../../timings.js'

/*
 * The leader's rules for suspects. `withFinding` applies the result of an investigation, and `nextStatus` decides on
 * the member's status.
 */

/**
 * The result of an investigation. `heartbeating`: a server still receives its heartbeats. `reached`: it responded to a
 * probe. `closed`: its port refused the connection, which proves that the agent is gone. `overloaded`: it was silent,
 * but the servers were too busy to notice a response. `inconclusive`: they reach no other client agent either. `dead`:
 * none of these.
 */
export type Finding = 'heartbeating' | 'reached' | 'closed' | 'overloaded' | 'inconclusive' | 'dead'

/** Whether a finding rests on silence alone, which trouble of the servers can explain as well. */
export const isSilence = (finding: Finding): boolean => finding === 'dead' || finding === 'inconclusive'

const { suspicionMs } = fixedTimings
/**
 * A suspect is listed as silent after this many milliseconds. A member that has only lost its lease gets a new marker
 * before then.
 */
const silentAfterMs = 2 * suspicionMs

/** A live member without a liveness marker. Times are monotonic milliseconds. */
export interface Suspect {
  readonly since: number
  /** When it fails, unless it shows a sign of life. */
  readonly deadline: number
  /** The latest deadline that `inconclusive` findings can give it. */
  readonly maxDeadline: number
  /** Undefined until the first investigation has ended. */
  readonly finding: Finding | undefined
  /** When the next investigation is due; Infinity during one. */
  readonly dueAt: number
}

/** @param since when it lost its marker */
export const newSuspect = (since: number): Suspect => ({
  since,
  deadline: since + suspicionMs,
  maxDeadline: since + maxIsolationHoldMs,
  finding: undefined,
  dueAt: since,
})

/**
 * Applies the finding of an investigation that started at `at`. `reached` extends the deadline by a lease, like a
 * heartbeat. `inconclusive` also extends it by a lease, but not beyond `maxDeadline`. That gives all agents a full
 * lease to return when the network recovers.
 */
export function withFinding(
  suspect: Suspect,
  finding: Finding,
  at: number,
  { leaseMs, heartbeatMs }: Timings,
): Suspect {
  const next = {
    ...suspect,
    finding,
    dueAt: at + (finding === 'heartbeating' ? suspicionMs / 2 : heartbeatMs),
  }
  if (finding === 'reached') return { ...next, deadline: at + leaseMs, maxDeadline: at + leaseMs + maxIsolationHoldMs }
  if (finding !== 'inconclusive') return next
  return { ...next, deadline: Math.max(suspect.deadline, Math.min(at + leaseMs, suspect.maxDeadline)) }
}

/**
 * Decides what the leader writes about a suspect. `silent` means alive without heartbeats, and undefined means no
 * change. `left` replaces `failed` if the member requested that when it announced a restart. No member fails without an
 * investigation.
 * @param absence the recorded reason why the member sends no heartbeats, if any: it is restarting, or silent
 * @param now the monotonic time, and how much longer the absence is excused
 * @param lastReturnAt when another suspect last got its marker back. While suspects keep returning, the servers are
 * working through a backlog of connections, and this suspect's connection may be among them.
 */
export function nextStatus(
  { since, deadline, finding }: Suspect,
  absence: Absence | undefined,
  now: { readonly monotonic: number; readonly absenceLeftMs: number },
  lastReturnAt: number,
): 'failed' | 'left' | 'silent' | undefined {
  if (finding === undefined || finding === 'heartbeating') return undefined
  const mayBeWaiting = finding === 'overloaded' || (isSilence(finding) && now.monotonic - lastReturnAt < suspicionMs)
  if (mayBeWaiting && now.monotonic - since < maxAbsenceMs) return undefined
  if (absence?.reason === 'restarting' && now.absenceLeftMs > 0) return undefined
  if (finding !== 'reached' && now.monotonic >= deadline)
    return absence?.reason === 'restarting' && absence.leaves ? 'left' : 'failed'
  if (absence?.reason === 'silent') return now.absenceLeftMs <= 0 ? 'failed' : undefined
  // `inconclusive` must not replace an announced restart, which records whether the member is to be marked as left.
  const isSilent = finding === 'reached' || (finding === 'inconclusive' && absence === undefined)
  return isSilent && now.monotonic - since >= silentAfterMs ? 'silent' : undefined
}

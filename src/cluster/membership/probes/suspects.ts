import type { Absence } from '../../../catalog/index.js'
import { maxAbsenceMs } from '../../../model/catalog/health.js'
import type { Duration } from '../../../lib/time/duration.js'
import { heartbeatInterval, suspicionMs } from '../leases/lease-ttl.js'

/**
 * The result of an investigation. `heartbeating`: a server still receives its heartbeats. `reached`: it responded to a
 * probe. `cut off`: it did not, but the servers reach no other client agent either. `dead`: none of these.
 */
export type Finding = 'heartbeating' | 'reached' | 'cut off' | 'dead'

/** The longest hold, in milliseconds. A hold defers failures while the servers can reach no client agent. */
const maxHoldMs = 60_000
/** A suspect is listed as silent after this many milliseconds. One that only lost its lease is back sooner. */
const listAfterMs = 2 * suspicionMs

/** A live member without a liveness marker. Times are monotonic milliseconds. */
export interface Suspect {
  readonly since: number
  /** When it fails, unless it shows a sign of life. */
  readonly deadline: number
  /** The latest deadline that a hold can give it. */
  readonly holdLimit: number
  readonly finding: Finding | undefined
  /** When the next investigation is due; Infinity during one. */
  readonly dueAt: number
}

/** @param since when it lost its marker */
export const newSuspect = (since: number): Suspect => ({
  since,
  deadline: since + suspicionMs,
  holdLimit: since + maxHoldMs,
  finding: undefined,
  dueAt: since,
})

/**
 * Applies the finding of an investigation that started at `at`. A response counts like a heartbeat. So does a hold,
 * which gives all agents a full TTL to come back once the first has.
 */
export function withFinding(suspect: Suspect, finding: Finding, at: number, ttl: Duration): Suspect {
  const next = {
    ...suspect,
    finding,
    dueAt: at + (finding === 'heartbeating' ? suspicionMs / 2 : heartbeatInterval(ttl)),
  }
  if (finding === 'reached') return { ...next, deadline: at + ttl, holdLimit: at + ttl + maxHoldMs }
  if (finding !== 'cut off') return next
  return { ...next, deadline: Math.max(suspect.deadline, Math.min(at + ttl, suspect.holdLimit)) }
}

/**
 * Decides what the leader writes about a suspect. No member fails without an investigation.
 * @param now monotonic and Unix milliseconds
 */
export function verdict(
  { since, deadline, finding }: Suspect,
  absence: Absence | undefined,
  now: { readonly monotonic: number; readonly unix: number },
): 'failed' | 'left' | 'silent' | undefined {
  if (finding === undefined || finding === 'heartbeating') return undefined
  if (absence?.reason === 'restarting' && now.unix < absence.until) return undefined
  if (finding !== 'reached' && now.monotonic >= deadline)
    return absence?.reason === 'restarting' && absence.leaves ? 'left' : 'failed'
  if (absence?.reason === 'silent') return now.unix - absence.since >= maxAbsenceMs ? 'failed' : undefined
  // A hold does not end a restart, after which the member may have to leave.
  const isSilent = finding === 'reached' || (finding === 'cut off' && absence === undefined)
  return isSilent && now.monotonic - since >= listAfterMs ? 'silent' : undefined
}

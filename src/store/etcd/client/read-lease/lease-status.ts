import type { LeaseRecord, ServerRun } from './record.js'

/*
 * The holder of the read lease writes a record to an etcd key, and every server derives the status from that record.
 */

/** How long the holder may serve reads from memory after requesting or renewing the lease, in milliseconds. */
export const leaseMs = 1000

/** How long other servers honor a lease after seeing its record, in milliseconds. The margin covers clock drift. */
export const honorMs = leaseMs * 1.1

/**
 * Another server may serve reads from memory until `until`, in monotonic milliseconds. `runId` identifies its process.
 */
export interface RemoteLease {
  readonly kind: 'other'
  readonly runId: string
  readonly address: string
  readonly until: number
}

/** Who holds the read lease: no server, this one, or another one. */
export type ReadLeaseStatus = { readonly kind: 'free' } | { readonly kind: 'own' } | RemoteLease

/**
 * Returns the lease status after a record arrives at monotonic time `now`.
 * @param record undefined if there is none yet
 * @param self identifies this server (`instance`) and its current process (`runId`)
 */
export function nextLeaseStatus(
  before: ReadLeaseStatus,
  record: LeaseRecord | undefined,
  self: ServerRun,
  now: number,
): ReadLeaseStatus {
  if (record === undefined || record.state === 'released') return { kind: 'free' }
  const { runId, address } = record
  if (record.instance === self.instance)
    // A record from before this server restarted counts as free: that process no longer serves reads.
    return record.state === 'held' && runId === self.runId ? { kind: 'own' } : { kind: 'free' }
  // `broken`: another server revoked the lease. It is not extended, but its holder may serve reads until it expires.
  if (record.state === 'broken' && before.kind === 'other' && before.runId === runId) return before
  return { kind: 'other', runId, address, until: now + honorMs }
}

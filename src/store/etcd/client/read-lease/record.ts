import { isObject, renameKeys } from '../../../../lib/data/plain-data.js'

/*
 * The stored form of the read lease.
 */

/** Identifies a server process: `instance` is the server, and `runId` is a random ID that changes with each restart. */
export interface ServerRun {
  readonly instance: string
  readonly runId: string
}

/**
 * The read lease as stored in etcd. Specifies which server may serve reads from memory. `held`: the named server, until
 * the lease expires. `released`: no server. `broken`: another server stopped waiting for the holder, whose lease is
 * running out.
 */
export interface LeaseRecord extends ServerRun {
  readonly state: 'held' | 'released' | 'broken'
  /** Where the other servers reach the holder. */
  readonly address: string
}

/** Encodes a record as JSON. `runId` is stored as `life`, the name that earlier releases read. */
export const encodeRecord = (record: LeaseRecord): Buffer =>
  Buffer.from(JSON.stringify(renameKeys(record, { runId: 'life' })))

/** Treats an unreadable record as a broken lease with an unknown holder, so servers wait it out and continue. */
export function decodeRecord(bytes: Uint8Array): LeaseRecord {
  const unreadable: LeaseRecord = { state: 'broken', instance: '', runId: '', address: '' }
  try {
    const parsed: unknown = JSON.parse(Buffer.from(bytes).toString())
    if (!isObject(parsed)) return unreadable
    const { state, instance, life: runId, address } = parsed
    if (state !== 'held' && state !== 'released' && state !== 'broken') return unreadable
    if (typeof instance !== 'string' || typeof runId !== 'string' || typeof address !== 'string') return unreadable
    return { state, instance, runId, address }
  } catch {
    return unreadable
  }
}

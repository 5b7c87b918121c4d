import { isObject } from '../../../../lib/data/plain-data.js'

/** Identifies a server process: `instance` is the server, and `life` is a random ID that changes with each restart. */
export interface ServerRun {
  readonly instance: string
  readonly life: string
}

/**
 * The read lease as stored in etcd. Specifies which server may serve reads from memory. `held`: the named server, until
 * the lease expires. `released`: no server. `broken`: another server stopped waiting for the holder, whose lease is
 * running out.
 */
export interface LeaseRecord extends ServerRun {
  readonly state: 'held' | 'released' | 'broken'
  readonly address: string
}

export const encodeRecord = (record: LeaseRecord): Buffer => Buffer.from(JSON.stringify(record))

/** Treats an unreadable record as a broken lease with an unknown holder, so servers wait it out and continue. */
export function decodeRecord(bytes: Uint8Array): LeaseRecord {
  const unreadable: LeaseRecord = { state: 'broken', instance: '', life: '', address: '' }
  try {
    const parsed: unknown = JSON.parse(Buffer.from(bytes).toString())
    if (!isObject(parsed)) return unreadable
    const { state, instance, life, address } = parsed
    if (state !== 'held' && state !== 'released' && state !== 'broken') return unreadable
    if (typeof instance !== 'string' || typeof life !== 'string' || typeof address !== 'string') return unreadable
    return { state, instance, life, address }
  } catch {
    return unreadable
  }
}

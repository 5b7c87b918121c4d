import { encode, object, oneOf, renamed, string, tryDecodeJson, type Decoded } from '../../../../lib/json/decoders.js'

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
const leaseRecord = object({
  state: oneOf('held', 'released', 'broken'),
  instance: string,
  /** Stored under the name that earlier releases read. */
  runId: renamed('life', string),
  /** Where the other servers reach the holder. */
  address: string,
})
export type LeaseRecord = Decoded<typeof leaseRecord>

export const encodeRecord = (record: LeaseRecord): Buffer => Buffer.from(JSON.stringify(encode(leaseRecord, record)))

/** Treats an unreadable record as a broken lease with an unknown holder, so servers wait it out and continue. */
export const decodeRecord = (bytes: Uint8Array): LeaseRecord =>
  tryDecodeJson(leaseRecord, Buffer.from(bytes).toString()) ?? { state: 'broken', instance: '', runId: '', address: '' }

import type { Revision } from '../../store/index.js'
import type { Revisions } from '../types.js'

/** `flags` is an unsigned 64-bit integer that is opaque to muster. */
export interface KvData {
  readonly key: string
  readonly flags: bigint
  readonly value: Uint8Array
}

/** `session` is the ID of the lock holder, or '' if unlocked. `lockIndex` counts lock acquisitions. */
export interface KvEntry extends KvData, Revisions {
  readonly value: Buffer
  readonly lockIndex: number
  readonly session: string
}

export interface LockData {
  readonly session: string
  readonly lockIndex: number
}

export interface KvLock extends LockData {
  readonly modified: Revision
}

import type { StoreEntry } from '../../store/index.js'
import { bytes, number, parse, text } from '../fields.js'
import type { KvLock, LockData } from './types.js'

export const encodeLock = ({ session, lockIndex }: LockData): Uint8Array => bytes({ session, lockIndex })

/** @throws MusterError CATALOG_UNREADABLE */
export function decodeLock(entry: StoreEntry): KvLock {
  const fields = parse(entry)
  return { session: text(fields.session), lockIndex: number(fields.lockIndex, 0), modified: entry.modified }
}

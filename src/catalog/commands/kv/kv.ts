import { MusterError } from '../../../lib/errors.js'
import type { CatalogCommand } from '../../api.js'
import { assertKvKey, isKvKey } from '../../keys.js'
import type { KvData, LockData } from '../../kv/types.js'
import { mayBeDeclared } from '../declared/origin.js'
import { drafted } from '../draft.js'
import { acquireKv, copyLock, releaseKv } from './kv-lock.js'
import { casKv, deleteCasKv, deleteKv, deleteTreeKv, plainPut, setKv } from './kv-write.js'

/** Writes a KV entry, unless its flags, value and lock are all unchanged. */
export const kvPut =
  (data: KvData): CatalogCommand<true> =>
  state => {
    const { key } = data
    const isGuarded =
      state.mirror.covers(key) || state.origins.get('key', key) !== undefined || mayBeDeclared(state, 'key')
    // Fast path for entries that were never locked. A draft would dominate the cost of a small write.
    if (state.locks.get(key) === undefined && isKvKey(key) && !isGuarded)
      return { when: [], then: plainPut(state, data), result: true }
    return guardedPut(data)(state)
  }

const guardedPut = (data: KvData): CatalogCommand<true> =>
  drafted(draft => {
    assertKvKey(data.key)
    setKv(draft, data)
    return true
  })

/**
 * Check-and-set: writes if the ModifyIndex equals `index`, or with 0 if the key does not exist. Returns whether it
 * matched.
 */
export const kvCas = (data: KvData, index: number): CatalogCommand<boolean> =>
  drafted(draft => {
    assertKvKey(data.key)
    return casKv(draft, data, index)
  })

/**
 * Writes an entry and acquires its lock. Returns false if another session holds it or its lock delay has not passed.
 * Rejects with KV_SESSION without a valid session.
 */
export const kvAcquire = (data: KvData, session: string): CatalogCommand<boolean> =>
  drafted(draft => {
    assertKvKey(data.key)
    return withRaftErrorPrefix(() => acquireKv(draft, data, session)) === 'taken'
  })

/** Copies an entry from another catalog with its LockIndex, and with its lock holder if that session exists here. */
export const kvCopy = (data: KvData, { session, lockIndex }: LockData): CatalogCommand<true> =>
  drafted(draft => {
    assertKvKey(data.key)
    setKv(draft, data)
    if (lockIndex > 0) copyLock(draft, data.key, { session, lockIndex })
    return true
  })

/**
 * Writes an entry and releases its lock. Returns false if the session does not hold it. Rejects with KV_SESSION without
 * a session.
 */
export const kvRelease = (data: KvData, session: string): CatalogCommand<boolean> =>
  drafted(draft => {
    assertKvKey(data.key)
    return withRaftErrorPrefix(() => releaseKv(draft, data, session))
  })

/** Deletes a KV entry if it exists. */
export const kvDelete = (key: string): CatalogCommand<true> =>
  drafted(draft => {
    deleteKv(draft, key)
    return true
  })

/** Deletes a KV entry if its ModifyIndex equals `index`. Returns false on a mismatch. */
export const kvDeleteCas = (key: string, index: number): CatalogCommand<boolean> =>
  drafted(draft => deleteCasKv(draft, key, index))

/** Deletes all KV entries under `prefix` in one transaction. */
export const kvDeleteTree = (prefix: string): CatalogCommand<true> =>
  drafted(draft => {
    deleteTreeKv(draft, prefix)
    return true
  })

/** Adds the prefix that Consul puts on lock errors outside of transactions. */
function withRaftErrorPrefix<Result>(run: () => Result): Result {
  try {
    return run()
  } catch (error) {
    if (!(error instanceof MusterError) || error.status === 409) throw error
    throw new MusterError(error.code, `raft apply failed: ${error.message}`, { status: error.status })
  }
}

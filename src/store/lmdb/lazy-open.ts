import type { LmdbOptions } from './open.js'
import type { Store } from '../store.js'

/**
 * Lazily loads the LMDB engine and opens the store. The native module costs 40 ms of CPU, and neither a stateless agent
 * nor a cluster server needs it.
 */
export async function openLmdbStore(options: LmdbOptions): Promise<Store> {
  const { openLmdbStore: open } = await import('./open.js')
  return open(options)
}

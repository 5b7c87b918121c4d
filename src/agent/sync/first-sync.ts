import type { Sync } from './sync.js'

/**
 * Starts the sync, and resolves once it has succeeded. A single server serves nothing until then. If its store cannot
 * commit, this therefore resolves after the first attempt: the catalog of the previous run is better than none.
 */
export async function firstSync(
  sync: Pick<Sync, 'start' | 'pushed'>,
  isStoreFailing: (() => Promise<boolean>) | undefined,
): Promise<void> {
  const synced = sync.start()
  if (isStoreFailing === undefined) return synced
  await Promise.race([synced, sync.pushed()])
  if (!(await isStoreFailing())) await synced
}

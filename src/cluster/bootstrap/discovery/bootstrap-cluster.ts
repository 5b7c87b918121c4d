import { MusterError, errorMessage } from '../../../lib/errors.js'
import { startOver, watchUntil, type MemberContext } from '../member-context.js'
import type { Snapshot, Store } from '../../../store/index.js'

/** Limits per import transaction, well below etcd's. */
const maxPerTransaction = { writes: 100, bytes: 512 * 1024 }

/**
 * Writes a snapshot into an empty store and resolves with the number of entries. It need not be atomic: no client reads
 * the store until the import completes, and an interrupted import restarts in a fresh store.
 */
async function importSnapshot({ entries }: Snapshot, store: Store): Promise<number> {
  for (let at = 0; at < entries.length;) {
    const from = at
    let bytes = 0
    for (; at < entries.length && at - from < maxPerTransaction.writes; at++) {
      const size = (entries[at]?.key.length ?? 0) + (entries[at]?.value.length ?? 0)
      if (at > from && bytes + size > maxPerTransaction.bytes) break
      bytes += size
    }
    await store.commit({
      when: [],
      then: entries.slice(from, at).map(({ key, value }) => ({ kind: 'put', key, value })),
    })
  }
  return entries.length
}

/**
 * Bootstraps a single-member cluster for the other servers to join, and resolves with its ID. No server joins and no
 * client reads until the record marks it complete, so an attempt interrupted by a crash is discarded and repeated.
 */
export async function bootstrapCluster(life: MemberContext): Promise<string> {
  const { process, member, record, log, contacts, previous, self } = life
  const others = contacts.answering()
  if (process.hasData) {
    // The etcd of a killed agent may still be running. Adopt it first, since only then can it be stopped.
    await process.start({ how: 'again' }).catch((error: unknown) => {
      log.debug('etcd failed to start from the interrupted bootstrap', { reason: errorMessage(error) })
    })
    await startOver(life)
  }
  // Clients of any of the single servers may be waiting with one of its indexes.
  const revision = Math.max(previous?.summary.revision ?? 0, ...others.map(({ catalog }) => catalog?.revision ?? 0))
  await process.start({ how: 'found', ...(revision > 0 && { revision }) })
  member.start()
  if (!(await watchUntil(life, () => member.leader.self)))
    throw new MusterError('CLUSTER_CLOSED', 'the server is stopping')
  const cluster = member.status?.cluster ?? ''
  const snapshot = await previous?.read()
  if (snapshot !== undefined) {
    const store = await life.openStore()
    try {
      log.info('imported the single-server catalog into the cluster', {
        entries: await importSnapshot(snapshot, store),
      })
    } finally {
      await store.close()
    }
  }
  record.set({ cluster, peerUrl: process.peerUrl, entering: undefined, removed: undefined })
  log.info('bootstrapped the cluster', { cluster })
  const unused = others.filter(({ carries }) => carries).map(({ info }) => info.name)
  if (unused.length > 0)
    log.warn('the single-server catalogs of other servers are not imported', {
      used: `the catalog of server ${self.name}`,
      unused: unused.join(', '),
      hint: 'each stays in store/ in the data directory of its server, whose log explains how to import it',
    })
  return cluster
}

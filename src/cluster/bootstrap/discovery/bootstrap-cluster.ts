// Creates a new etcd cluster on the server that won the bootstrap election, and imports the catalog that this server
// had as a single server without etcd, if any.

import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import { MusterError, errorMessage } from '../../../lib/errors.js'
import { stopAndDiscardData, pollUntil, type MemberContext } from '../member-context.js'
import type { EtcdStart } from '../../../store/etcd/supervisor/index.js'
import type { StoreEntry, Snapshot, Store } from '../../../store/index.js'

/** Limits per import transaction, well below etcd's. */
const maxPerTransaction = { writes: 100, bytes: 512 * 1024 }

/** How long a new etcd may take to start. It then has as long again to elect itself leader. */
const startTimeoutMs = 20_000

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
    await importEntries(entries.slice(from, at), store)
  }
  return entries.length
}

async function importEntries(entries: readonly StoreEntry[], store: Store): Promise<void> {
  try {
    await store.commit({ when: [], then: entries.map(({ key, value }) => ({ kind: 'put', key, value })) })
  } catch (cause) {
    const [entry] = entries
    if (entry === undefined || !(cause instanceof MusterError) || cause.code !== 'STORE_TOO_LARGE') throw cause
    const message = `the entry ${JSON.stringify(entry.key)} of ${entry.value.length} bytes is too large for etcd`
    throw new MusterError(cause.code, message, { cause, hint: 'delete it, or make it smaller' })
  }
}

/**
 * Bootstraps a single-member cluster for the other servers to join, and resolves with its ID. No server joins and no
 * client reads until that ID is persisted in `record` (`servers.json`), so an attempt interrupted by a crash is
 * discarded and repeated.
 */
export async function bootstrapCluster(context: MemberContext): Promise<string> {
  const { etcdProcess, member, log, signal } = context
  if (etcdProcess.hasData) {
    // The etcd of a killed agent may still be running. It can be stopped only after `startEtcd` has adopted it.
    await startEtcd(context, { how: 'restart' }).catch((error: unknown) => {
      log.debug('etcd failed to start from the interrupted bootstrap', { reason: errorMessage(error) })
    })
    await stopAndDiscardData(context)
  }
  try {
    return await createCluster(context)
  } catch (error) {
    // With ETCD_LOCKED, the data belongs to another agent.
    if (signal.aborted || (error instanceof MusterError && error.code === 'ETCD_LOCKED')) throw error
    member.stop()
    await etcdProcess.stop()
    try {
      // An incomplete copy would take up space, and prevent the agent from starting as a single server.
      etcdProcess.discardData({ erase: true })
    } catch (cause) {
      log.warn('failed to delete the etcd data of a failed bootstrap', { error: errorMessage(cause) })
    }
    context.onBootstrapFailed?.(error)
    throw error
  }
}

async function startEtcd({ etcdProcess, clock }: MemberContext, start: EtcdStart): Promise<void> {
  const starting = etcdProcess.start(start).then(() => true)
  if (await waitAtMost(clock, startTimeoutMs, starting)) return
  await Promise.allSettled([etcdProcess.stop(), starting])
  throw timeoutError('start')
}

const timeoutError = (step: string): MusterError =>
  new MusterError('ETCD_FAILED', `etcd did not ${step} within ${startTimeoutMs / 1000} s`, {
    hint: 'see its log in etcd/ in the data directory',
  })

async function createCluster(context: MemberContext): Promise<string> {
  const { etcdProcess, member, record, log, knownServers, singleServerCatalog, self, signal } = context
  const others = knownServers.responding()
  // Start at the highest revision of all previous single servers, since their clients may have blocking queries waiting
  // on it.
  const revision = Math.max(
    singleServerCatalog?.summary.revision ?? 0,
    ...others.map(({ catalog }) => catalog?.revision ?? 0),
  )
  await startEtcd(context, { how: 'bootstrap', ...(revision > 0 && { revision }) })
  member.start()
  if (!(await pollUntil(context, () => member.leader.isSelf, startTimeoutMs)))
    throw signal.aborted ? new MusterError('CLUSTER_CLOSED', 'the server is stopping') : timeoutError('elect itself')
  const cluster = member.status?.cluster ?? ''
  const snapshot = await singleServerCatalog?.read()
  if (snapshot !== undefined) {
    const store = await context.openStore()
    try {
      log.info('imported the single-server catalog into the cluster', {
        entries: await importSnapshot(snapshot, store),
      })
    } finally {
      await store.close()
    }
  }
  record.set({ cluster, peerUrl: etcdProcess.peerUrl, joining: undefined, removed: undefined })
  context.recordRaftChange('bootstrapped', context.self.id, { reason: 'it started a new cluster' })
  log.info('bootstrapped the cluster', { cluster })
  const unused = others.filter(({ hasCatalog }) => hasCatalog).map(({ info }) => info.name)
  if (unused.length > 0)
    log.warn('the single-server catalogs of other servers are not imported', {
      used: `the catalog of server ${self.name}`,
      unused: unused.join(', '),
      hint: 'each stays in store/ in the data directory of its server, whose log explains how to import it',
    })
  return cluster
}

import path from 'node:path'
import { Catalog } from '../../catalog/index.js'
import type { ReadinessSource } from '../../cluster/index.js'
import { errorMessage } from '../../lib/errors.js'
import { failedWritesIn } from '../../lib/fs/failed-writes.js'
import type { Problem } from '../../lib/problem.js'
import { openLmdbStore, openMemoryStore, type Store } from '../../store/index.js'
import { storeFolder } from '../startup/data-dir.js'
import { initializeServerAcls } from '../acl/acl-leader-task.js'
import { logUnreadableEntry } from './shared-catalog.js'
import type { RoleDeps } from './role.js'
import type { ServerBackend } from './server-role.js'
import { openChangeLog } from './server-change-log.js'
import { writeAtStart } from './write-at-start.js'

export async function singleServerBackend(deps: RoleDeps, store: Store): Promise<ServerBackend> {
  const { settings, clock, log, problems, closers } = deps
  const catalog = await Catalog.open({ store, quota: store.quota, clock, onUnreadable: logUnreadableEntry(log) })
  closers.own('catalog', catalog)
  const readiness = singleServerReadiness(store)
  problems.add(() => quotaProblems(store, path.resolve(settings.dataDir, storeFolder)))
  return {
    store: 'single-server',
    catalog,
    changeLog: openChangeLog(deps, catalog),
    readiness,
    isStoreFailing: async () => !(await readiness.readiness()).writable,
    start: () => writeAtStart(deps, () => initializeServerAcls({ settings, load: deps.load, catalog, clock, log })),
  }
}

/** Opens a single server's store. Logs whenever it stops or resumes accepting writes. */
export function openSingleServerStore(
  { dev, dataDir }: { readonly dev: boolean; readonly dataDir: string },
  log: RoleDeps['log'],
): Promise<Store> {
  if (dev) return Promise.resolve(openMemoryStore())
  return openLmdbStore({
    directory: path.join(dataDir, storeFolder),
    onRecordsDropped: keys => {
      log.warn('dropped the damaged records of the store, as requested by drop-damaged', {
        records: keys.length,
        keys: keys.slice(0, 20).join(', '),
      })
    },
    onMetaPageDropped: () => {
      log.warn('dropped a damaged meta page of the store, as requested by drop-damaged; the last writes may be lost')
    },
    report: error => {
      if (error === undefined) log.info('the store accepts writes again')
      else log.error(error.message, error.hint === undefined ? {} : { remedy: error.hint })
    },
  })
}

const atQuotaReason = 'its disk has room only for health checks'

function isAtQuota({ quota }: Store): boolean {
  quota?.sample()
  return quota?.isExhausted === true
}

/** A store whose commits fail reports that itself. */
function quotaProblems(store: Store, subject: string): readonly Problem[] {
  if (!isAtQuota(store) || failedWritesIn(subject).length > 0) return []
  const cause = `${atQuotaReason}, so this server rejects the writes of applications`
  return [{ code: 'store-unwritable', subject, cause, remedy: 'delete unused keys, or free up space on that disk' }]
}

/** An in-process store is writable as long as its files are. */
const singleServerReadiness = (store: Store): ReadinessSource => ({
  lostContact: () => undefined,
  readiness: async () => {
    const notWritable = (reason: string) =>
      ({
        writable: false,
        serving: true,
        reason: `the store is not writable: ${reason}`,
        hint: 'free up space on its disk, make the disk writable, or restore the data directory; "muster doctor" has details',
        reachable: [],
      }) as const
    try {
      const { writable, reason = '' } = await store.status()
      if (!writable) return notWritable(reason)
      return isAtQuota(store) ? notWritable(atQuotaReason) : { writable }
    } catch (error) {
      return notWritable(errorMessage(error))
    }
  },
})

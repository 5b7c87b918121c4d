import fs from 'node:fs/promises'
import path from 'node:path'
import { catalogArchive, spaceForSnapshot, waitForOwnTokens, SnapshotSchedule } from '../../backup/index.js'
import { clusterIdOf, type Catalog } from '../../catalog/index.js'
import type { Membership } from '../../cluster/index.js'
import { isSecondary } from '../../config/index.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { initializeServerAcls } from '../acl/acl-leader-task.js'
import type { ServerClusterId } from '../cluster/server-cluster-id.js'
import { storeFolder } from '../startup/data-dir.js'
import type { RoleDeps } from './role.js'

export function openSnapshots(
  { settings, load, clock, log, metrics, problems, closers }: RoleDeps,
  catalog: Catalog,
  clusterId: ServerClusterId,
  membership: Membership,
): SnapshotSchedule {
  const { nodeName, datacenter, dataDir, acl } = settings
  const storeDirectories = [path.join(dataDir, storeFolder), path.join(dataDir, 'etcd')]
  const closed = closingController()
  let mayLackTokens = acl.enabled && !isSecondary(settings)
  const schedule = new SnapshotSchedule(
    {
      nodeName,
      clusterId: () => clusterId.expected,
      save: async () => {
        await clusterId.store()
        if (mayLackTokens) {
          // The leader may not have created the management token yet.
          if (!catalog.aclBootstrap.has('done')) await initializeServerAcls({ settings, load, catalog, clock, log })
          await waitForOwnTokens(catalog, acl.tokens, clock, closed.signal)
          mayLackTokens = false
        }
        // Needs a quorum: a server that is cut off would replace its snapshots by copies of stale data.
        const saved = await catalog.save({ isBackup: true })
        const term = Number((await membership.stats()).raft?.term ?? 1)
        const archive = catalogArchive(saved, { datacenter, term, now: clock.now() })
        return { archive, clusterId: clusterIdOf(saved.entries) }
      },
      isRestoreIncomplete: () => catalog.incompleteRestores.all().length > 0,
      spaceIn: async directory => spaceForSnapshot(await fs.statfs(directory), storeDirectories),
      clock,
      log: log.child('snapshot'),
    },
    settings.snapshots,
  )
  metrics.gauge('snapshot.age_seconds', "Age of this server's last scheduled snapshot", () => schedule.ageSeconds)
  problems.add(() => schedule.problems())
  closers.add('snapshots', () => {
    closed.abort()
    return schedule.close()
  })
  return schedule
}

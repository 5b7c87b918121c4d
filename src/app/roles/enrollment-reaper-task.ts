import { startEnrollmentReaper } from '../../acl/store/index.js'
import type { Catalog } from '../../catalog/index.js'
import type { LeaderTask } from '../../cluster/index.js'
import { isSecondary } from '../../config/index.js'
import type { RoleDeps } from './role.js'

export const enrollmentReaperTask =
  ({ settings, clock, log }: RoleDeps, catalog: Catalog): LeaderTask =>
  () =>
    startEnrollmentReaper({
      catalog,
      datacenter: settings.datacenter,
      isSecondary: isSecondary(settings),
      reconnectTimeout: settings.cluster.reconnectTimeout,
      clock,
      log: log.child('acl'),
    })

import type { Operation } from '../operation.js'
import { apiOperations } from './api.js'
import { backupOperations } from './backups.js'
import { clusterOperations } from './cluster.js'
import { datacenterOperations } from './datacenters.js'
import { deploymentOperations } from './deployments.js'
import { diskOperations } from './disks.js'
import { enrollmentOperations } from './enrollment.js'
import { fileOperations } from './files.js'
import { keyOperations } from './keys.js'
import { lockOperations } from './locks.js'
import { machineOperations } from './machines.js'
import { quotaOperations } from './quota.js'
import { rejectedOperations } from './rejected.js'
import { restoreOperations } from './restores.js'
import { serverOperations } from './servers.js'

export const operations: readonly Operation[] = [
  ...fileOperations,
  ...keyOperations,
  ...apiOperations,
  ...enrollmentOperations,
  ...machineOperations,
  ...diskOperations,
  ...clusterOperations,
  ...serverOperations,
  ...backupOperations,
  ...restoreOperations,
  ...datacenterOperations,
  ...deploymentOperations,
  ...lockOperations,
  ...quotaOperations,
  ...rejectedOperations,
]

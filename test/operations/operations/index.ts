import type { Operation } from '../operation.js'
import { apiOperations } from './api.js'
import { backupOperations } from './backups.js'
import { clusterOperations } from './cluster.js'
import { enrollmentOperations } from './enrollment.js'
import { fileOperations } from './files.js'
import { keyOperations } from './keys.js'
import { machineOperations } from './machines.js'
import { rejectedOperations } from './rejected.js'

export const operations: readonly Operation[] = [
  ...fileOperations,
  ...keyOperations,
  ...apiOperations,
  ...enrollmentOperations,
  ...machineOperations,
  ...clusterOperations,
  ...backupOperations,
  ...rejectedOperations,
]

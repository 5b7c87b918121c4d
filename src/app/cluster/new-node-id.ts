import { rm } from 'node:fs/promises'
import path from 'node:path'
import { replaceNodeId, type Persistence } from '../../agent/index.js'
import { errorMessage } from '../../lib/errors.js'
import { DeduplicatingLog } from '../../lib/telemetry/index.js'
import type { ClusterDeps } from './deps.js'
import { probeKeyFile } from './probe-key.js'

export interface NewNodeIdDeps extends Pick<ClusterDeps, 'settings' | 'nodeId' | 'clock' | 'log'> {
  readonly persistence: Pick<Persistence, 'moveInheritedTo'>
  /** Restarts the agent within the process. */
  readonly restart: () => void
}

/**
 * Returns the function that makes a cloned client agent a node of its own. It does nothing if `node_id` is configured.
 */
export function takeNewNodeId(deps: NewNodeIdDeps): (reason: string) => void {
  const { settings, nodeId, persistence, restart, clock } = deps
  const log = deps.log.child('cluster')
  const failures = new DeduplicatingLog(log, clock)
  let isStarted = false
  const run = async (reason: string): Promise<void> => {
    const identity = await replaceIdentity(settings.dataDir, nodeId, persistence)
    log.warn('this machine is a clone; restarting with a new node ID', { reason, ...identity })
    restart()
  }
  return reason => {
    if (isStarted || settings.nodeId !== '' || settings.dataDir === '') return
    isStarted = true
    run(reason).catch((error: unknown) => {
      isStarted = false
      failures.log('error', 'failed to take a new node ID', errorMessage(error), { error: errorMessage(error) })
    })
  }
}

/**
 * Discards the state that a clone has inherited from its original. Returns the new node ID, and how many registrations
 * were moved to which file. The ID is written last, so that the agent is still found to be a clone after a crash or a
 * failed write.
 */
export async function replaceIdentity(
  dataDir: string,
  nodeId: string,
  persistence: NewNodeIdDeps['persistence'],
  newId?: string,
): Promise<{ readonly id: string; readonly registrations?: number; readonly movedTo?: string }> {
  const file = path.join(dataDir, `inherited-${nodeId}.json`)
  const registrations = await persistence.moveInheritedTo(file)
  await rm(probeKeyFile(dataDir), { force: true })
  return { id: replaceNodeId(dataDir, newId), ...(registrations > 0 && { registrations, movedTo: file }) }
}

import type { Disk } from './event.js'
import type { MemberContext } from '../member-context.js'
import { survivors } from '../recovery/recover-cluster.js'

/**
 * Reads the persisted state at startup.
 * @throws MusterError CLUSTER_RECOVERY_FILE if `raft/peers.json` is unusable
 */
export async function readDisk(life: Pick<MemberContext, 'files' | 'self' | 'process' | 'record'>): Promise<Disk> {
  const { process, record } = life
  // Let the caller register its handlers first.
  await Promise.resolve()
  const listed = survivors(life)
  const { cluster, founding, peerUrl } = record.facts
  return {
    hasData: process.hasData,
    listed,
    cluster,
    decided: founding.decided === true,
    moved: peerUrl !== undefined && peerUrl !== process.peerUrl,
  }
}

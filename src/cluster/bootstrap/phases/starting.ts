import type { Step } from '../state-machine/action.js'
import { settleCall, closeAfterJob, go, halt, leave, run, search, type Row } from './transition.js'

/**
 * Depends on the persisted state: a member resumes, an elected bootstrap server bootstraps, and any other server
 * searches for a cluster.
 */
export const starting: Row<'starting'> = {
  'disk-read': (_, { disk: { hasData, listed, cluster, decided, moved } }) => {
    if (!hasData) {
      const useless: readonly Step[] =
        listed === undefined
          ? []
          : [
              {
                do: 'log',
                level: 'warn',
                message: 'deleting raft/peers.json because there is no data to recover',
              },
              { do: 'delete-recovery-file' },
            ]
      // The Raft membership is useless without its data, but the cluster may still exist, so search for it.
      const lost: readonly Step[] =
        cluster === undefined ? [] : [{ do: 'record', change: { cluster: undefined, removed: true, founding: {} } }]
      return go({ phase: 'searching' }, ...useless, ...lost, settleCall('start'), search)
    }
    if (listed !== undefined) return go({ phase: 'recovering', position: undefined }, run({ do: 'recover', listed }))
    if (decided && cluster === undefined) return go({ phase: 'searching' }, settleCall('start'), search)
    if (moved) return go({ phase: 'moving', cluster }, run({ do: 'announce-address' }))
    return go({ phase: 'resuming', cluster }, { do: 'tell-addresses' }, run({ do: 'resume' }))
  },
  'failed': halt,
  leave,
  'close': closeAfterJob,
}

import type { Command } from '../../api.js'
import { clusterKeyKey } from '../../keys.js'
import { drafted } from '../draft.js'

/** Stores the secret that the servers of a cluster share, unless there is one. */
export const initializeClusterKey =
  (secret: string): Command<void> =>
  state =>
    drafted(draft => {
      if (state.clusterKey.get() !== undefined) return
      draft.relyOnKey(clusterKeyKey, undefined)
      draft.put(clusterKeyKey, Buffer.from(secret))
    })(state)

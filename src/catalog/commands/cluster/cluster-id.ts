import type { CatalogCommand } from '../../api.js'
import { clusterIdKey } from '../../keys.js'
import { drafted } from '../draft.js'

/** Stores the ID of the cluster, unless it has one. */
export const initializeClusterId = (id: string): CatalogCommand<void> =>
  drafted((draft, state) => {
    if (state.clusterId.get() !== undefined) return
    draft.replace(clusterIdKey, undefined, Buffer.from(id))
  })

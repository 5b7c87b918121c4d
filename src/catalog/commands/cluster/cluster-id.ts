import type { CatalogCommand } from '../../api.js'
import { clusterIdKey, clusterKeyKey } from '../../keys.js'
import { drafted } from '../draft.js'

/** Stores the ID of the cluster, unless it has one. */
export const initializeClusterId = (id: string): CatalogCommand<void> =>
  drafted((draft, state) => {
    if (state.clusterId.get() === undefined) draft.replace(clusterIdKey, undefined, Buffer.from(id))
  })

/** Stores the secret that the servers of a cluster share, unless there is one. */
export const initializeClusterKey = (secret: string): CatalogCommand<void> =>
  drafted((draft, state) => {
    if (state.clusterKey.get() === undefined) draft.replace(clusterKeyKey, undefined, Buffer.from(secret))
  })

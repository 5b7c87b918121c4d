import type { CatalogCommand } from '../../api.js'
import { clusterKeyKey } from '../../keys.js'
import { drafted } from '../draft.js'

/** Stores the secret that the servers of a cluster share, unless there is one. */
export const initializeClusterKey = (secret: string): CatalogCommand<void> =>
  drafted((draft, state) => {
    if (state.clusterKey.get() !== undefined) return
    draft.replace(clusterKeyKey, undefined, Buffer.from(secret))
  })

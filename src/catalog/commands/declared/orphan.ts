// An orphan is an object that no server declares any more, and that stays because nothing proves that it should go.
import { orphanType, type DeclaredType } from '../../../model/catalog/declared.js'
import type { CatalogCommand } from '../../api.js'
import { drafted } from '../draft.js'
import { putOrigin } from './origin.js'

/** Leaves a declared object to the API, and marks it as an orphan unless it existed before it was declared. */
export const orphanObject = (type: DeclaredType, id: string): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const location = state.origins.locationOf(type, id)
    if (location !== undefined && type !== 'prefix' && state.origins.get(type, id)?.adopted !== true)
      putOrigin(draft, orphanType(type), id, { location })
    putOrigin(draft, type, id, undefined)
    return false
  })

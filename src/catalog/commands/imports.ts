import type { ImportSource } from '../../model/import-record.js'
import type { CatalogCommand } from '../api.js'
import { bytes } from '../fields.js'
import { importsKey } from '../keys.js'
import { drafted } from './draft.js'

/** Replaces the import record if it was last modified at `cas` (0 if there is none). Returns whether it did. */
export const setImportRecord = (sources: readonly ImportSource[], cas: number): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const modified = state.imports.get()?.modified
    if ((modified ?? 0) !== cas) return false
    draft.replace(importsKey, modified, bytes({ sources }))
    return true
  })

import type { DeclaredSection } from '../../../model/catalog/declared.js'
import type { CatalogCommand } from '../../api.js'
import { historyKey } from '../../keys.js'
import { historyBits, historyBytes } from '../../tables/history.js'
import { drafted } from '../draft.js'

/** Adds hashes to the history of a section. Writes only if one of them is new. */
export const extendHistory = (section: DeclaredSection, hashes: readonly bigint[]): CatalogCommand<void> =>
  drafted((draft, state) => {
    const added = hashes.filter(hash => !state.history.has(section, hash))
    if (added.length === 0) return
    const stored = state.history.get(section)
    const filter = Buffer.alloc(historyBytes)
    Buffer.from(stored?.filter ?? []).copy(filter)
    for (const { byte, mask } of added.flatMap(historyBits)) filter[byte] = (filter[byte] ?? 0) | mask
    draft.replace(historyKey(section), stored?.modified, filter)
  })

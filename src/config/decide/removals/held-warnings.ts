import { grouped } from '../../../lib/data/grouped.js'
import { count } from '../../../lib/text/count.js'
import type { DeclaredObject, Diagnostic } from '../../types.js'
import type { EntryState, Removal } from './entry-state.js'

const nouns = {
  services: ['service', 'services'],
  checks: ['check', 'checks'],
  templates: ['template', 'templates'],
  watches: ['watch', 'watches'],
  key: ['key', 'keys'],
  prefix: ['directory of keys', 'directories of keys'],
  query: ['prepared query', 'prepared queries'],
  node: ['node', 'nodes'],
} as const

function describe(removals: readonly Removal[]): string {
  const byKind = grouped(removals, ({ list, declared }) =>
    list === 'objects' ? (declared as DeclaredObject).definition.kind : list,
  )
  return [...byKind].map(([kind, { length }]) => `${length} ${nouns[kind][length === 1 ? 0 : 1]}`).join(', ')
}

/**
 * Returns a warning for each file that holds removals. It names no entry, since a key's name needs a permission.
 * @param heldFiles the valid files that are held back
 */
export function heldRemovalWarnings(
  { removals, unfinished }: EntryState,
  heldFiles: ReadonlySet<string>,
): readonly Diagnostic[] {
  return [...new Set(removals.flatMap(({ heldBy }) => heldBy))].map((file): Diagnostic => {
    const held = removals.filter(({ heldBy }) => heldBy.includes(file))
    const sources = [...new Set(held.map(({ declared }) => declared.origin.file))]
    const from = sources.length > 3 ? count(sources.length, 'file') : sources.join(', ')
    const rejection = heldFiles.has(file) ? 'was held back with' : 'became invalid with'
    const reason = unfinished.get(file)?.isBlank === true ? 'was left empty by' : rejection
    return {
      severity: 'warning',
      code: 'removal-held',
      at: { file, line: 1, column: 1 },
      message: `the removal of ${describe(held)} from ${from} is held, because ${file} ${reason} the same change`,
      hint: `${heldFiles.has(file) ? 'fix the other error' : 'fix or remove that file'}; after that, the entries that no file declares are removed`,
    }
  })
}

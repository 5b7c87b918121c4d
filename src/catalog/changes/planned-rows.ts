import { revision, type StoreEntry } from '../../store/index.js'
import type { CatalogReads, PlannedWrite } from '../api.js'
import { sameData, type Fields } from '../../lib/data/plain-data.js'

export type PlannedPut = Extract<PlannedWrite, { readonly kind: 'put' }>

/** The rows that a plan writes, and the state before it. */
export interface PlannedRows {
  readonly state: CatalogReads
  /** By store key. A deleted row has no put. */
  readonly values: ReadonlyMap<string, PlannedPut | undefined>
}

export const isDeleted = ({ values }: PlannedRows, key: string): boolean =>
  values.has(key) && values.get(key) === undefined

/** Decodes the value that the plan writes to a key, if it writes one. */
export function written<Row>(
  { values }: PlannedRows,
  key: string,
  decode: (entry: StoreEntry) => Row,
): Row | undefined {
  const value = values.get(key)?.value
  return value && decode({ key, value, created: revision(0), modified: revision(0) })
}

/** A renamed object has an entry under each name. Neither entry has the other name, which ACLs may hide. */
export const renameDetails = { from: 'it was renamed', to: 'it had another name before' }

/** The fields whose values appear in the change log. Any other may hold a secret, or be large. */
const shownFields = new Set(['name', 'address', 'port', 'tags'])

/** Describes an update, such as `changed meta, port from 80 to 81`. Returns undefined if nothing differs. */
export function changedFields(
  before: object,
  after: object,
  fields: readonly string[] = Object.keys({ ...before, ...after }),
): string | undefined {
  let changed: string | undefined
  for (const field of fields) {
    const from = (before as Fields)[field]
    const to = (after as Fields)[field]
    if (from === to || field === 'created' || field === 'modified' || sameData(from, to)) continue
    const text = shownFields.has(field) ? `${field} from ${JSON.stringify(from)} to ${JSON.stringify(to)}` : field
    changed = changed === undefined ? `changed ${text}` : `${changed}, ${text}`
  }
  return changed
}

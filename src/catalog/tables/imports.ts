import { objectsOf } from '../../lib/data/plain-data.js'
import type { ImportSource } from '../../model/import-record.js'
import type { Revision, StoreEntry } from '../../store/index.js'
import { list, parse, text } from '../fields.js'

export interface ImportRecord {
  readonly sources: readonly ImportSource[]
  readonly modified: Revision
}

export const decodeImportRecord = (entry: StoreEntry): ImportRecord => ({
  sources: objectsOf(parse(entry).sources).map(({ ids, objects }) => ({ ids: list(ids), objects: text(objects) })),
  modified: entry.modified,
})

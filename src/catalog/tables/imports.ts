import { objectsOf } from '../../lib/data/plain-data.js'
import type { ImportSource } from '../../model/import-record.js'
import type { Revision, StoreChange, StoreEntry } from '../../store/index.js'
import { list, parse, text } from '../fields.js'
import { importsKey } from '../keys.js'
import { RowStore } from './row-store.js'
import type { Table } from './table.js'

export interface ImportRecord {
  readonly sources: readonly ImportSource[]
  readonly modified: Revision
}

export interface ImportReads {
  /** Returns undefined until an import has copied something. */
  get(): ImportRecord | undefined
}

/** Holds the import record. The imported objects themselves are not marked. */
export class ImportTable implements Table<ImportReads>, ImportReads {
  readonly prefix = 'imports'
  readonly reads: ImportReads = this
  readonly #rows = new RowStore(decodeRecord, () => '')

  get(): ImportRecord | undefined {
    return this.#rows.get(importsKey)
  }

  apply(change: StoreChange): void {
    this.#rows.apply(change, () => undefined)
  }
}

const decodeRecord = (entry: StoreEntry): ImportRecord => ({
  sources: objectsOf(parse(entry).sources).map(({ ids, objects }) => ({ ids: list(ids), objects: text(objects) })),
  modified: entry.modified,
})

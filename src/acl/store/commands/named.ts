import type { Revision } from '../../../store/index.js'
import type { KeyDraft } from '../../../catalog/commands/kv/key-draft.js'

interface Named {
  readonly id: string
  readonly name: string
}

type ExistingObject = Named & { readonly modified: Revision }

/** Writes and removes objects that have unique names. A plan fails if its object was changed concurrently. */
export interface NamedWrites<Data extends Named> {
  put(draft: KeyDraft, data: Data, existing: ExistingObject | undefined): void
  remove(draft: KeyDraft, existing: ExistingObject): void
  /**
   * Applies replicated upserts and deletes. The primary datacenter decides which object has a name: a local object
   * that still has it is deleted, and is recreated when it is replicated itself.
   */
  replicate(draft: KeyDraft, table: ExistingObjects, upserts: readonly Data[], deletes: readonly string[]): void
}

interface ExistingObjects {
  get(id: string): ExistingObject | undefined
  named(name: string): ExistingObject | undefined
}

/** Stores each object under its ID, and the ID under a key for its name, which must be free. */
export const namedWrites = <Data extends Named>(
  keyOf: (id: string) => string,
  nameKeyOf: (name: string) => string,
  encode: (data: Data) => Uint8Array,
): NamedWrites<Data> => ({
  put(draft, data, existing) {
    draft.replace(keyOf(data.id), existing?.modified, encode(data))
    const wanted = nameKeyOf(data.name)
    const oldNameKey = existing === undefined ? undefined : nameKeyOf(existing.name)
    if (wanted === oldNameKey) return
    draft.replace(wanted, undefined, Buffer.from(data.id))
    if (oldNameKey !== undefined) draft.delete(oldNameKey)
  },
  remove(draft, existing) {
    draft.remove(keyOf(existing.id), existing.modified)
    draft.delete(nameKeyOf(existing.name))
  },
  replicate(draft, table, wanted, deletes) {
    const copied = new Set(wanted.map(({ id }) => id))
    const holders = wanted.flatMap(({ name }) => table.named(name) ?? []).filter(({ id }) => !copied.has(id))
    for (const existing of [...deletes.flatMap(id => table.get(id) ?? []), ...holders]) this.remove(draft, existing)
    const named: Data[] = []
    for (const data of wanted) {
      const existing = table.get(data.id)
      draft.replace(keyOf(data.id), existing?.modified, encode(data))
      if (existing !== undefined && nameKeyOf(existing.name) === nameKeyOf(data.name)) continue
      if (existing !== undefined) draft.delete(nameKeyOf(existing.name))
      named.push(data)
    }
    // Write names only after all old ones are released, since two objects may have swapped names.
    for (const { id, name } of named) draft.put(nameKeyOf(name), Buffer.from(id))
  },
})

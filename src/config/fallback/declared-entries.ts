import type { DeclaredEntries, DeclaredWatch, Origin } from '../types.js'

const lists = ['services', 'checks', 'templates', 'objects'] as const

/** One declaration of any kind. A watch has no ID, so its content serves as one. */
export interface Entry {
  readonly list: keyof DeclaredEntries
  readonly id: string
  readonly declared: { readonly origin: Origin }
}

export const noEntries: DeclaredEntries = {
  services: new Map(),
  checks: new Map(),
  templates: new Map(),
  objects: new Map(),
  watches: [],
}

export const entryKey = ({ list, id }: Pick<Entry, 'list' | 'id'>): string => `${list}/${id}`

const watchId = ({ written }: DeclaredWatch): string => JSON.stringify(written)

/**
 * Whether `all` has a version of an entry. Watches have no ID, so any watch of the same type in the same file counts as
 * a version.
 */
export function declares(all: DeclaredEntries, { list, id, declared }: Entry): boolean {
  if (list !== 'watches') return all[list].has(id)
  const { written, origin } = declared as DeclaredWatch
  return all.watches.some(
    watch => watchId(watch) === id || (watch.origin.file === origin.file && watch.written.type === written.type),
  )
}

/** Returns the entries that only `before` has. */
export function removedEntries(before: DeclaredEntries, after: DeclaredEntries): readonly Entry[] {
  const removed: Entry[] = []
  for (const list of lists) {
    if (before[list] === after[list]) continue
    // `forEach` is the only iteration that does not allocate a pair for each entry.
    before[list].forEach((declared, id) => {
      if (!after[list].has(id)) removed.push({ list, id, declared })
    })
  }
  if (before.watches === after.watches) return removed
  const watches = new Set(after.watches.map(watchId))
  for (const declared of before.watches)
    if (!watches.has(watchId(declared))) removed.push({ list: 'watches', id: watchId(declared), declared })
  return removed
}

/** Returns `all` with more entries. */
export function withEntries(all: DeclaredEntries, entries: readonly Entry[]): DeclaredEntries {
  if (entries.length === 0) return all
  const extended = <Value>(list: Entry['list'], map: ReadonlyMap<string, Value>): ReadonlyMap<string, Value> => {
    const added = entries.filter(entry => entry.list === list)
    return added.length === 0 ? map : new Map([...map, ...added.map(one => [one.id, one.declared as Value] as const)])
  }
  return {
    services: extended('services', all.services),
    checks: extended('checks', all.checks),
    templates: extended('templates', all.templates),
    objects: extended('objects', all.objects),
    watches: [
      ...all.watches,
      ...entries.flatMap(one => (one.list === 'watches' ? (one.declared as DeclaredWatch) : [])),
    ],
  }
}

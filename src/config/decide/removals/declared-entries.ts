import { stayAt } from '../../../checks/schema/index.js'
import { OverlayMap } from '../../../lib/data/overlay-map.js'
import { sameData } from '../../../lib/data/plain-data.js'
import type { DeclaredCheck, DeclaredEntries, DeclaredService, DeclaredWatch, Origin } from '../../types.js'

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

/** The service of a check; '' for a node check and for other entries. */
export const serviceIdOf = ({ list, declared }: Entry): string =>
  list === 'checks' ? (declared as DeclaredCheck).definition.serviceId : ''

/** Returns checks inside a service as entries of their own, for their removal. */
export const checksIn = (
  { definition, origin }: DeclaredService,
  checks = definition.checks,
): readonly (Entry & { declared: DeclaredCheck })[] =>
  checks.map(check => ({ list: 'checks', id: check.id, declared: { definition: stayAt(check, definition), origin } }))

/** Returns the checks that a service has lost. A check that is only edited or renumbered is not lost. */
function lostChecks(before: DeclaredService, { definition: { checks } }: DeclaredService): readonly Entry[] {
  if (checks.length >= before.definition.checks.length) return []
  const lost = before.definition.checks.filter(old => !checks.some(check => sameData({ ...check, id: old.id }, old)))
  return checksIn(before, lost)
}

const watchId = ({ written }: DeclaredWatch): string => JSON.stringify(written)

/**
 * Whether `all` has a version of an entry. Watches have no ID, so a watch of the same type in the same file counts as
 * a version, unless it already ran `before`.
 */
export function declares(all: DeclaredEntries, { list, id, declared }: Entry, before: DeclaredEntries): boolean {
  if (list !== 'watches') return all[list].has(id)
  const { written, origin } = declared as DeclaredWatch
  return all.watches.some(
    watch =>
      watchId(watch) === id
      || (watch.origin.file === origin.file
        && watch.written.type === written.type
        && !before.watches.some(old => watchId(old) === watchId(watch))),
  )
}

/** Returns the entries that only `before` has, sorted by ID. The checks inside a service that both have count too. */
export function removedEntries(before: DeclaredEntries, after: DeclaredEntries): readonly Entry[] {
  const removed: Entry[] = []
  for (const list of lists)
    for (const id of OverlayMap.differingKeys<object>(before[list], after[list]).toSorted()) {
      const declared = before[list].get(id)
      const next = after[list].get(id)
      if (declared === undefined) continue
      if (next === undefined) removed.push({ list, id, declared })
      else if (list === 'services') removed.push(...lostChecks(declared as DeclaredService, next as DeclaredService))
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

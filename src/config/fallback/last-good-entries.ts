import { combine, type ClaimKind, type CombineRules } from '../combine/combine.js'
import type { EntryLimits } from '../complete/entries.js'
import { noEntries, removedEntries, type Entry } from './declared-entries.js'
import type { TrackedFile } from './tracked-file.js'

export type DeclaredIds = Readonly<Record<ClaimKind, ReadonlySet<string>>>

const noIds: DeclaredIds = { service: new Set(), check: new Set(), template: new Set(), object: new Set() }

/** Returns the IDs in a file's last valid content. */
export function lastGoodIds(file: TrackedFile | undefined, limits: EntryLimits): DeclaredIds {
  const fallback = file?.fallback
  if (file === undefined || fallback?.ok !== true) return noIds
  const { services, checks, templates, objects } = file.contribution(fallback, limits)
  return {
    service: new Set(services.map(({ claim }) => claim.id)),
    template: new Set(templates.map(({ claim }) => claim.id)),
    object: new Set(objects.map(({ claim }) => claim.id)),
    check: new Set([
      ...checks.map(({ claim }) => claim.id),
      ...services.flatMap(service => service.checks.map(({ id }) => id)),
    ]),
  }
}

/** Returns the entries in a file's last valid content, or none if the settings now forbid one. */
export function lastGoodEntries(file: TrackedFile, limits: EntryLimits, rules: CombineRules): readonly Entry[] {
  const { fallback } = file
  if (fallback === undefined || !file.usable(fallback, limits)) return []
  const { declared, problems } = combine([file.contribution(fallback, limits)], rules)
  return problems.length === 0 ? removedEntries(declared, noEntries) : []
}

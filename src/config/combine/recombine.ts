import { OverlayMap } from '../../lib/data/overlay-map.js'
import { combine, type Combined, type CombineRules } from './combine.js'
import type { Contribution } from './contribution.js'

export interface Combination extends Combined {
  readonly contributions: readonly Contribution[]
  readonly scriptsAllowed: boolean
  readonly settings?: CombineRules['settings']
}

/**
 * Combines only the new and changed files, and adds them to the previous result. This requires that they declare
 * nothing but services, and that no ID is removed or duplicated. Otherwise it returns undefined.
 */
export function recombine(
  before: Combination | undefined,
  contributions: readonly Contribution[],
  rules: CombineRules,
): Combined | undefined {
  if (
    before?.problems.length !== 0
    || before.scriptsAllowed !== rules.scriptsAllowed
    || (before.settings !== rules.settings && before.declared.objects.size > 0)
  )
    return undefined
  const changes = changedFiles(before.contributions, contributions)
  if (changes === undefined || ![...changes.old, ...changes.current].every(hasOnlyServices)) return undefined
  const old = combine(changes.old, rules)
  const current = combine(changes.current, rules)
  const { declared, checkFiles } = before
  if (
    current.problems.length > 0
    || !onlyAddsFreeIds(declared.services, old.declared.services, current.declared.services)
    || !onlyAddsFreeIds(checkFiles, old.checkFiles, current.checkFiles)
  )
    return undefined
  return {
    declared: { ...declared, services: OverlayMap.of(declared.services, current.declared.services) },
    checkFiles: OverlayMap.of(checkFiles, current.checkFiles),
    mayHaveAliases: before.mayHaveAliases || current.mayHaveAliases,
    problems: [],
  }
}

/** Returns the versions that only one of the lists has, or undefined if a file is gone. */
function changedFiles(before: readonly Contribution[], after: readonly Contribution[]) {
  const old: Contribution[] = []
  const current: Contribution[] = []
  let matched = 0
  for (const contribution of after) {
    const previous = before[matched]
    if (contribution !== previous) {
      current.push(contribution)
      if (previous?.file !== contribution.file) continue
      old.push(previous)
    }
    matched++
  }
  return matched === before.length ? { old, current } : undefined
}

const hasOnlyServices = ({ entries, templates, objects, checks }: Contribution): boolean =>
  entries.watches.length + templates.length + objects.length + checks.length === 0

type Ids = ReadonlyMap<string, unknown>

const onlyAddsFreeIds = (all: Ids, old: Ids, current: Ids): boolean =>
  [...old.keys()].every(id => current.has(id)) && [...current.keys()].every(id => old.has(id) || !all.has(id))

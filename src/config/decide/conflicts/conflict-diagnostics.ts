import { combine, type CombineRules } from '../../combine/combine.js'
import type { Contribution } from '../../combine/contribution.js'
import { openReferences, serviceOf, type Reference } from '../../combine/service-references.js'
import type { DeclaredEntries, Diagnostic } from '../../types.js'
import { isRejected, type Choice } from '../versions.js'
import { chosenVersions, type ResolvedConflicts } from './resolve-conflicts.js'

/** Includes all conflicts between the candidates, valid or not, so that one pass reports them all. */
export function conflictDiagnostics(resolved: ResolvedConflicts, rules: CombineRules): readonly Diagnostic[] {
  const { choices, combined, rejections } = resolved
  if (combined.problems.length === 0 && choices.filter(isRejected).length === 0) return []
  const candidates = choices.items.map(({ candidate }) => candidate)
  const found = [...combined.problems, ...combine(candidates, rules).problems]
  const explained = new Set(found.map(({ contribution }) => contribution.file))
  const others = rejections.flatMap(one => ('problem' in one && !explained.has(one.path) ? one.problem : []))
  const outdated = new Set(choices.filter(runsUnseenContent).map(({ file }) => file.path))
  return [...found, ...others].map(({ diagnostic }) => {
    const other = diagnostic.other?.file ?? ''
    if (!outdated.has(other)) return diagnostic
    return { ...diagnostic, hint: `the last valid version of ${other} still runs; fix or remove that file` }
  })
}

/** Whether a reader of the file cannot see what it declares. */
const runsUnseenContent = ({ file: { content }, chosen }: Choice): boolean =>
  chosen !== undefined && chosen.content !== content && (content.blank || !content.parsed)

/**
 * Returns the checks whose service no chosen version declares, and those of them that need a diagnostic.
 * @param running also has the services whose removal is delayed or held
 * @param isFirstStart any rejected file prevents a first start, so errors that follow from another one are omitted
 */
export function unresolvedChecks(
  { choices, combined: { declared }, rejections }: ResolvedConflicts,
  running: DeclaredEntries['services'],
  isFirstStart: boolean,
): Readonly<Record<'unresolved' | 'reported', readonly Reference[]>> {
  const open = (one: Contribution): readonly Reference[] => openReferences(one, declared.services)
  const isMissing = (check: Reference): boolean => !running.has(serviceOf(check))
  const rejected = choices.filter(isRejected).map(({ candidate }) => candidate)
  const inChosen = declared.checks.size === 0 ? [] : chosenVersions(choices).flatMap(open)
  const inRejected = rejected.flatMap(open)
  const causes = rejections.flatMap(one => ('checks' in one ? one.checks : []))
  const explained = new Set(rejected.flatMap(({ services }) => services.map(({ claim }) => claim.id)))
  const blocked = [...new Set([...causes, ...inRejected.filter(isMissing)])]
  return {
    unresolved: [...inChosen, ...inRejected, ...causes],
    reported: [
      ...inChosen.filter(isMissing),
      ...blocked.filter(check => !isFirstStart || !explained.has(serviceOf(check))),
    ],
  }
}

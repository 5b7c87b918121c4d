import { combine, type Combined, type CombineProblem, type CombineRules } from '../combine/combine.js'
import type { ConfigContent } from '../read/content.js'
import type { Contribution } from '../combine/contribution.js'
import type { EntryLimits } from '../complete/entries.js'
import { recombine, type Combination } from '../combine/recombine.js'
import { openReferences, serviceOf, type Reference } from '../combine/service-references.js'
import type { Diagnostic } from '../types.js'
import { changedIdProblem, orphanedChecks } from './changed-ids.js'
import type { TrackedFile } from './tracked-file.js'
import { uncached, type VersionChoice } from './version-choice.js'

/** Chooses a file's newest content if it is valid on its own, otherwise its fallback. */
export function chooseVersion(choice: VersionChoice, limits: EntryLimits): void {
  const { file } = choice
  choice.content = file.usable(file.candidate, limits) ? file.candidate : usableFallback(file, limits)
  choice.cached = undefined
}

/** Replaces a file's newest content with its fallback, or drops the file if it has none left. */
export function fallBack(choice: VersionChoice, limits: EntryLimits): void {
  const { file, content } = choice
  const fallback = content === file.candidate ? usableFallback(file, limits) : undefined
  choice.content = fallback === file.candidate ? undefined : fallback
  choice.cached = undefined
}

function usableFallback(file: TrackedFile, limits: EntryLimits): ConfigContent | undefined {
  const { fallback } = file
  return fallback !== undefined && file.usable(fallback, limits) ? fallback : undefined
}

export interface ChoiceRules extends CombineRules {
  /** Whether a new version of `file` may have a check for a service that no chosen version declares. */
  readonly mayReferTo: (serviceId: string, file: string) => boolean
}

interface Resolution {
  readonly combined: Combination
  /** The conflicts and the checks because of which a version was rejected. */
  readonly rejections: readonly CombineProblem[]
  readonly rejectedChecks: readonly Reference[]
}

/**
 * Finds a set of file versions that do not conflict. A conflicting file falls back to its previous content and is then
 * dropped, until no conflict remains. A file gets a second chance if another file's fallback has the service that it
 * lacked. Otherwise choices only move down, so this terminates.
 *
 * Running configuration is preferred: for a duplicate ID the file that had it first wins, and a running file is not
 * dropped because scripts were disabled or a service disappeared. `before` is the result of the previous load.
 */
export function resolveConflicts(
  choices: readonly VersionChoice[],
  limits: EntryLimits,
  rules: ChoiceRules,
  before?: Combination,
): Resolution {
  const { scriptsAllowed, settings } = rules
  const rejections: CombineProblem[] = []
  const lacking = new Map<VersionChoice, readonly Reference[]>()
  const retried = new Set<VersionChoice>()
  for (;;) {
    const contributions: Contribution[] = []
    for (const { file, content, cached } of choices)
      if (content !== undefined) contributions.push(cached?.contribution ?? file.contribution(content, limits))
    const combined = recombine(before, contributions, rules) ?? combine(contributions, rules)
    const { problems, declared } = combined
    const byFile = new Map(problems.length === 0 ? [] : choices.map(choice => [choice.file.path, choice]))
    const toDemote = new Set(problems.flatMap(problem => choiceToDemote(problem, byFile) ?? []))
    for (const problem of problems) if (choiceToDemote(problem, byFile) !== undefined) rejections.push(problem)
    for (const choice of toDemote.size > 0 || rules.partial === true ? [] : uncached(choices)) {
      const { file, content } = choice
      if (content === undefined || content === file.running || file.isStored(content.text)) continue
      const checks = openReferences(file.contribution(content, limits), declared.services).filter(
        check => !rules.mayReferTo(serviceOf(check), file.path),
      )
      if (checks.length === 0) continue
      lacking.set(choice, checks)
      toDemote.add(choice)
    }
    for (const [choice, problem] of toDemote.size > 0 ? [] : changedIds(choices, limits, combined)) {
      rejections.push(problem)
      toDemote.add(choice)
    }
    for (const choice of toDemote) fallBack(choice, limits)
    if (toDemote.size > 0) continue
    const toRetry = [...lacking].filter(
      ([choice, checks]) => !retried.has(choice) && checks.every(check => isDeclaredElsewhere(check, combined)),
    )
    if (toRetry.length === 0)
      return {
        combined: { ...combined, contributions, scriptsAllowed, settings },
        rejections,
        rejectedChecks: [...lacking.values()].flat(),
      }
    for (const [choice] of toRetry) {
      choice.content = choice.file.candidate
      lacking.delete(choice)
      retried.add(choice)
    }
  }
}

function changedIds(choices: readonly VersionChoice[], limits: EntryLimits, { declared }: Combined) {
  const orphans = orphanedChecks(declared)
  return (orphans.size === 0 ? [] : choices).flatMap(choice => {
    const { file, content } = choice
    const before = usableFallback(file, limits)
    if (content === undefined || before === undefined || before === content) return []
    const problem = changedIdProblem(file.contribution(before, limits), file.contribution(content, limits), orphans)
    return problem === undefined ? [] : [[choice, problem] as const]
  })
}

function isDeclaredElsewhere(check: Reference, { declared }: Combined): boolean {
  const service = declared.services.get(serviceOf(check))
  return service !== undefined && service.origin.file !== check.declared.origin.file
}

function choiceToDemote(
  { contribution, kind, diagnostic }: CombineProblem,
  choices: ReadonlyMap<string, VersionChoice>,
): VersionChoice | undefined {
  if (diagnostic.severity === 'warning') return undefined
  const choice = choices.get(contribution.file)
  if (choice?.content === undefined) return choice
  // In a conflict with new settings, the content that the previous process applied also counts as running. A file
  // therefore retains its services after a restart, just as after a reload.
  const isRunning =
    choice.content === choice.file.running || (kind === 'settings' && choice.file.isStored(choice.content.text))
  return isRunning && kind !== 'duplicate' ? undefined : choice
}

/** Includes all conflicts between the newest contents, valid or not, so that one pass reports them all. */
export function conflictDiagnostics(
  choices: readonly VersionChoice[],
  { combined: { problems }, rejections }: Resolution,
  limits: EntryLimits,
  rules: CombineRules,
): readonly Diagnostic[] {
  if (problems.length === 0 && uncached(choices).every(({ file, content }) => content === file.candidate)) return []
  const newest = choices.map(({ file }) => file.contribution(file.candidate, limits))
  const found = [...problems, ...combine(newest, rules).problems]
  const explained = new Set(found.map(({ contribution }) => contribution.file))
  const outdated = new Set(
    choices.flatMap(({ file, content }) =>
      content !== undefined && content !== file.newest && (file.newest.blank || !file.newest.parsed) ? file.path : [],
    ),
  )
  return [...found, ...rejections.filter(({ contribution }) => !explained.has(contribution.file))].map(
    ({ diagnostic }) => {
      const other = diagnostic.other?.file ?? ''
      return outdated.has(other)
        ? { ...diagnostic, hint: `the previous content of ${other} still runs; fix or remove that file` }
        : diagnostic
    },
  )
}

/**
 * Returns the checks whose service no chosen content declares, and those of them that need a diagnostic.
 * @param running also has the services whose removal is delayed or held
 * @param isFirstStart any rejected file prevents a first start, so errors that follow from another one are omitted
 */
export function unresolvedChecks(
  choices: readonly VersionChoice[],
  limits: EntryLimits,
  { combined: { declared, contributions }, rejectedChecks }: Resolution,
  running: Combined['declared']['services'],
  isFirstStart: boolean,
): Readonly<Record<'unresolved' | 'reported', readonly Reference[]>> {
  const open = (one: Contribution): readonly Reference[] => openReferences(one, declared.services)
  const isMissing = (check: Reference): boolean => !running.has(serviceOf(check))
  const rejected = choices
    .filter(({ file, content }) => content !== file.candidate)
    .map(({ file }) => file.contribution(file.candidate, limits))
  const inChosen = declared.checks.size === 0 ? [] : contributions.flatMap(open)
  const inRejected = rejected.flatMap(open)
  const explained = new Set(rejected.flatMap(({ services }) => services.map(({ claim }) => claim.id)))
  const blocked = [...new Set([...rejectedChecks, ...inRejected.filter(isMissing)])]
  return {
    unresolved: [...inChosen, ...inRejected, ...rejectedChecks],
    reported: [
      ...inChosen.filter(isMissing),
      ...blocked.filter(check => !isFirstStart || !explained.has(serviceOf(check))),
    ],
  }
}

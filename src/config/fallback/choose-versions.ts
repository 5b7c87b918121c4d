import { combine, type CombineProblem, type CombineRules } from '../combine/combine.js'
import type { ConfigContent } from '../read/content.js'
import type { Contribution } from '../combine/contribution.js'
import type { EntryLimits } from '../complete/entries.js'
import { recombine, type Combination } from '../combine/recombine.js'
import type { DeclaredCheck, Diagnostic } from '../types.js'
import type { TrackedFile } from './tracked-file.js'

/** The version of a file that is used; undefined if it was never valid. */
export interface VersionChoice {
  readonly file: TrackedFile
  content: ConfigContent | undefined
}

/**
 * Chooses each file's newest content if it is valid on its own, otherwise its fallback. Reuses `choices` from the
 * previous load, because thousands of new objects per load would stay in memory until the next full garbage collection.
 */
export function initialChoices(
  files: readonly TrackedFile[],
  limits: EntryLimits,
  choices: VersionChoice[],
): VersionChoice[] {
  choices.length = Math.min(choices.length, files.length)
  files.forEach((file, i) => {
    const content = file.usable(file.candidate, limits) ? file.candidate : usableFallback(file, limits)
    const known = choices[i]
    if (known?.file === file) known.content = content
    else choices[i] = { file, content }
  })
  return choices
}

/** Replaces a file's newest content with its fallback, or drops the file if it has none left. */
export function fallBack(choice: VersionChoice, limits: EntryLimits): void {
  const { file, content } = choice
  const fallback = content === file.candidate ? usableFallback(file, limits) : undefined
  choice.content = fallback === file.candidate ? undefined : fallback
}

function usableFallback(file: TrackedFile, limits: EntryLimits): ConfigContent | undefined {
  const { fallback } = file
  return fallback !== undefined && file.usable(fallback, limits) ? fallback : undefined
}

/**
 * Finds a set of file versions that do not conflict. A conflicting file falls back to its previous content and is then
 * dropped, until no conflict remains. Choices only move down, so this terminates.
 *
 * Running configuration is preferred: for a duplicate ID the file that had it first wins, and a running file is not
 * dropped because scripts were disabled or a service disappeared. `before` is the result of the previous load.
 */
export function resolveConflicts(
  choices: readonly VersionChoice[],
  limits: EntryLimits,
  rules: CombineRules,
  before?: Combination,
): Combination & { readonly demoted: boolean } {
  const { scriptsAllowed, settings } = rules
  for (let demoted = false; ; demoted = true) {
    const contributions: Contribution[] = []
    for (const { file, content } of choices)
      if (content !== undefined) contributions.push(file.contribution(content, limits))
    const combined = recombine(before, contributions, rules) ?? combine(contributions, rules)
    if (combined.problems.length === 0) return { ...combined, contributions, scriptsAllowed, settings, demoted }
    const byFile = new Map(choices.map(choice => [choice.file.path, choice]))
    const toDemote = new Set(combined.problems.flatMap(problem => choiceToDemote(problem, byFile) ?? []))
    if (toDemote.size === 0) return { ...combined, contributions, scriptsAllowed, settings, demoted }
    for (const choice of toDemote) fallBack(choice, limits)
  }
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
  { problems, demoted }: ReturnType<typeof resolveConflicts>,
  limits: EntryLimits,
  rules: CombineRules,
): readonly Diagnostic[] {
  if (!demoted && problems.length === 0 && choices.every(({ file, content }) => content === file.candidate)) return []
  const newest = choices.map(({ file }) => file.contribution(file.candidate, limits))
  return [...problems, ...combine(newest, rules).problems].map(({ diagnostic }) => diagnostic)
}

/** Returns the services that the checks in the chosen or newest contents refer to, and no chosen content declares. */
export function undeclaredServices(
  choices: readonly VersionChoice[],
  limits: EntryLimits,
  { declared }: Combination,
): Set<string> {
  const ids = new Set<string>()
  const add = ({ definition: { serviceId } }: DeclaredCheck): void => {
    if (serviceId !== '' && !declared.services.has(serviceId)) ids.add(serviceId)
  }
  declared.checks.forEach(add)
  for (const { file, content } of choices)
    if (content !== file.candidate)
      for (const check of file.contribution(file.candidate, limits).checks) add(check.declared)
  return ids
}

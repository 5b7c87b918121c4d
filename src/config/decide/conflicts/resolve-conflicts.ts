import type { Combined, CombineProblem, CombineRules } from '../../combine/combine.js'
import type { Contribution } from '../../combine/contribution.js'
import { openReferences, serviceOf, type Reference } from '../../combine/service-references.js'
import { fallBack, ifValid, wasRunning, wasStored, type Choice, type Choices } from '../versions.js'
import { changedIdProblem, orphanedChecks } from './changed-ids.js'

export interface ConflictRules extends CombineRules {
  /** Whether a new version of `file` may have a check for a service that no chosen version declares. */
  readonly mayReferTo: (serviceId: string, file: string) => boolean
}

export type Combine = (contributions: readonly Contribution[], rules: CombineRules) => Combined

/** Why a version of a file may not run: a conflict, or checks whose services do not exist. */
export type Rejection =
  | { readonly path: string; readonly problem: CombineProblem }
  | { readonly path: string; readonly checks: readonly Reference[] }

export interface ResolvedConflicts {
  readonly choices: Choices
  /** What the chosen versions declare. */
  readonly combined: Combined
  readonly rejections: readonly Rejection[]
}

/**
 * Finds a set of file versions that do not conflict. A conflicting file falls back to its last valid version and is
 * then dropped, until no conflict remains. A file gets one second chance if another file's last valid version has the
 * service that it lacked. Otherwise choices only move down, so this terminates.
 */
export function resolveConflicts(initial: Choices, rules: ConflictRules, combine: Combine): ResolvedConflicts {
  let choices = initial
  let rejections: readonly Rejection[] = []
  const retried = new Set<string>()
  for (;;) {
    const combined = combine(chosenVersions(choices), rules)
    const found = findRejections(choices, combined, rules)
    if (found.length > 0) {
      const paths = new Set(found.map(({ path }) => path))
      choices = choices.map(choice => (paths.has(choice.file.path) ? fallBack(choice) : choice))
      rejections = [...rejections, ...found]
      continue
    }
    const outdated = new Set(rejections.filter(one => !retried.has(one.path) && hasItsServices(one, combined)))
    if (outdated.size === 0) return { choices, combined, rejections }
    const paths = new Set([...outdated].map(({ path }) => path))
    choices = choices.map(choice => (paths.has(choice.file.path) ? { ...choice, chosen: choice.candidate } : choice))
    rejections = rejections.filter(one => !outdated.has(one))
    for (const path of paths) retried.add(path)
  }
}

export const chosenVersions = (choices: Choices): readonly Contribution[] =>
  choices.map(chosenVersion).items.filter(chosen => chosen !== undefined)

const chosenVersion = ({ chosen }: Choice): Contribution | undefined => chosen

const isEdit = (choice: Choice): boolean => !wasRunning(choice) && !wasStored(choice)

/** Returns the rejections of the first rule that has any, since they may resolve those of the later rules. */
function findRejections(choices: Choices, combined: Combined, rules: ConflictRules): readonly Rejection[] {
  const conflicts = conflictingVersions(choices, combined)
  if (conflicts.length > 0) return conflicts
  const unknownServices = rules.partial === true ? [] : editsWithUnknownServices(choices, combined, rules)
  return unknownServices.length > 0 ? unknownServices : editsThatOrphanChecks(choices, combined)
}

/** Of two files with one ID, `rules.owner` decides. A running file is not dropped because the settings changed. */
function conflictingVersions(choices: Choices, { problems }: Combined): readonly Rejection[] {
  if (problems.length === 0) return []
  const byPath = new Map(choices.items.map(choice => [choice.file.path, choice]))
  return problems.flatMap(problem => {
    const { contribution, kind, diagnostic } = problem
    const choice = byPath.get(contribution.file)
    if (choice === undefined || diagnostic.severity === 'warning') return []
    // In a conflict with new settings, what the previous process applied also counts as running. A file therefore
    // retains its services after a restart, just as after a reload.
    const isRunning = wasRunning(choice) || (kind === 'settings' && wasStored(choice))
    return isRunning && kind !== 'duplicate' ? [] : { path: contribution.file, problem }
  })
}

/** A running file is not dropped because a service disappeared. */
function editsWithUnknownServices(choices: Choices, { declared }: Combined, rules: ConflictRules) {
  return choices.filter(isEdit).flatMap(({ file: { path }, chosen }): Rejection | [] => {
    const open = chosen === undefined ? [] : openReferences(chosen, declared.services)
    const checks = open.filter(check => !rules.mayReferTo(serviceOf(check), path))
    return checks.length === 0 ? [] : { path, checks }
  })
}

function editsThatOrphanChecks(choices: Choices, { declared }: Combined): readonly Rejection[] {
  const orphans = orphanedChecks(declared)
  if (orphans.size === 0) return []
  return choices.items.flatMap(({ file, chosen, lastGood }) => {
    const before = ifValid(lastGood)
    if (chosen === undefined || before === undefined || before === chosen) return []
    const problem = changedIdProblem(before, chosen, orphans)
    return problem === undefined ? [] : { path: file.path, problem }
  })
}

/** Whether other files now declare all the services that a version was rejected for. */
const hasItsServices = (rejection: Rejection, { declared }: Combined): boolean =>
  'checks' in rejection
  && rejection.checks.every(check => {
    const service = declared.services.get(serviceOf(check))
    return service !== undefined && service.origin.file !== rejection.path
  })

import { type Work } from '../../lib/async/in-slices.js'
import { defaultOutputSize } from '../complete/entries.js'
import type { ConfigLoad } from '../config-load.js'
import type { Disk } from '../disk/disk.js'
import { findChanges, type Changes } from './changes.js'
import { uncached, type Computations } from './computations.js'
import { combineRules } from './conflicts/conflict-rules.js'
import { resolveConflicts } from './conflicts/resolve-conflicts.js'
import { momentAt, type Moment } from './deployment.js'
import { settingsSourceOf, type Memory } from './memory.js'
import type { Occasion } from './occasion.js'
import { remember, writesBetween, type Write } from './remember.js'
import { decideRemovals, wasJustDeclared } from './removals/decide-removals.js'
import { inheritEntries } from './removals/inherit-entries.js'
import { blankFileIn, unfinishedFiles } from './removals/unfinished-files.js'
import { waitingFiles } from './removals/waiting-files.js'
import { reportLoad } from './report.js'
import { decideSettings } from './settings/decide-settings.js'
import type { SettingsState } from './settings/settings-state.js'
import { chooseVersion, fallBack, withContributions, type Choices } from './versions.js'

export interface Decision {
  readonly memory: Memory
  readonly load: ConfigLoad
  /** They store `memory` in the data directory. */
  readonly writes: readonly Write[]
}

/**
 * Decides which version of each file runs, with which settings, and what is wrong. Changes none of its inputs, and may
 * be interrupted between its stages.
 */
export function* decide(memory: Memory, disk: Disk, occasion: Occasion, compute = uncached): Work<Decision> {
  const { cause, now } = occasion
  const moment = momentAt(now, cause !== 'start' && cause !== 'reload', memory.deployment)

  // 1. Changes: what was saved or deleted, and which of that may be incomplete.
  const changes = findChanges(memory, disk, cause, moment, compute)
  yield

  // 2. Versions: a file that is invalid or blank runs its last valid version.
  const versions = changes.files.map(chooseVersion, compute.contributions(outputSizeIn(memory.settings)))
  yield

  // 3 and 4. Settings and conflicts, again if a conflict has rejected a file that has settings.
  const context = { memory, disk, occasion, moment, changes, compute }
  const { settings, conflicts, rules, previous, contributionOf } = chooseAll(versions, context)
  yield

  // 5. Removals: what no version declares any more runs for as long as it may have moved.
  const { scriptsAllowed } = rules
  const removals = decideRemovals(previous, { memory, disk, changes, conflicts, moment, scriptsAllowed })
  const waiting = waitingFiles(removals, changes, conflicts.choices, moment)

  // 6. Results: the report for the agent, and the memory for the next load.
  const outcome = { changes, settings, conflicts, removals, waiting }
  const load = reportLoad(outcome, { memory, disk, occasion, moment, rules, contributionOf })
  yield
  const next = remember(memory, disk, outcome)
  return { memory: next, load, writes: writesBetween(memory, next) }
}

interface StageContext {
  readonly memory: Memory
  readonly disk: Disk
  readonly occasion: Occasion
  readonly moment: Moment
  readonly changes: Changes
  readonly compute: Computations
}

/** Each repetition moves a file to an earlier version or to none, so this terminates. */
function chooseAll(versions: Choices, context: StageContext): ReturnType<typeof chooseOnce> {
  const result = chooseOnce(versions, context)
  const { memory } = context
  const { choices, rejections } = result.conflicts
  const withSettings = rejections.length === 0 ? new Set<string>() : rejectedWithSettings(result.allowed, choices)
  // A conflict prevents a first start anyway, and all settings help to report its errors.
  const isFirstStart = memory.settings.running === undefined && !memory.isRestart
  if (withSettings.size === 0 || isFirstStart) return result
  const again = chooseAll(
    versions.map(choice => (withSettings.has(choice.file.path) ? fallBack(choice) : choice)),
    context,
  )
  const reasons = rejections.filter(({ path }) => withSettings.has(path))
  return { ...again, conflicts: { ...again.conflicts, rejections: [...reasons, ...again.conflicts.rejections] } }
}

function chooseOnce(versions: Choices, { memory, disk, occasion, moment, changes, compute }: StageContext) {
  // 3. Settings: all of them apply, or the previous ones stay.
  const unfinished = unfinishedFiles(memory.entries.unfinished, versions, moment)
  const { settings, choices } = decideSettings(memory.settings, versions, {
    disk,
    isRestart: memory.isRestart,
    deleted: [...changes.deletions.keys()].flatMap(path => settingsSourceOf(memory, path) ?? []),
    blankFile: blankFileIn(unfinished, memory.settings.heldBy, moment),
  })
  const contributionOf = compute.contributions(outputSizeIn(settings))
  const hasSameLimit = outputSizeIn(settings) === outputSizeIn(memory.settings)
  const allowed = hasSameLimit ? choices : choices.map(withContributions, contributionOf)

  // 4. Conflicts: a version that clashes with another file, or with the settings, falls back too.
  const rules = combineRules(settings, memory.combined, allowed, disk.process.environment.partial)
  const previous = occasion.cause === 'start' ? inheritEntries(memory, disk, rules, contributionOf) : memory.entries
  const mayReferTo = (id: string, file: string): boolean =>
    occasion.knownServices().has(id) || wasJustDeclared(previous, id, file, moment)
  const conflicts = resolveConflicts(allowed, { ...rules, mayReferTo }, compute.combine)
  return { settings, allowed, conflicts, rules, previous, contributionOf }
}

/** Returns the paths of the files that the conflicts have moved to another version, if either version has settings. */
function rejectedWithSettings(before: Choices, after: Choices): ReadonlySet<string> {
  const moved = before.items.filter(({ chosen }, index) => {
    const next = after.items[index]?.chosen
    return chosen !== next && (chosen?.content.settings ?? next?.content.settings) !== undefined
  })
  return new Set(moved.map(({ file }) => file.path))
}

/** `check_output_max_size` is a part of each check's definition. It never decides whether a file is valid. */
const outputSizeIn = ({ running }: SettingsState): number => running?.settings.checkOutputMaxSize ?? defaultOutputSize

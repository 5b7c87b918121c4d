import type { MemoList } from '../../lib/data/memo-list.js'
import type { Contribution } from '../combine/contribution.js'
import type { ConfigContent } from '../read/content.js'
import type { CurrentFile } from './current-file.js'
import { lastGoodOf, type FileMemory } from './memory.js'
import { lacksKeys } from './settings/guards.js'

/** Which version of a file runs. Later stages can only move `chosen` from the candidate to the last valid version. */
export interface Choice extends FileMemory {
  readonly isReread: boolean
  /** See {@link CurrentFile}. */
  readonly isTurnedOff: boolean
  /** The version that runs if it is valid; see {@link candidateOf}. */
  readonly candidate: Contribution
  /** The same object as the candidate if both have the same content. */
  readonly lastGood: Contribution | undefined
  /** Undefined if no version can run. */
  readonly chosen: Contribution | undefined
}

/** Returns the declarations in one version of a file. */
export type ContributionOf = (content: ConfigContent) => Contribution

/** One for each file, in merge order. */
export type Choices = MemoList<Choice>

/** Chooses a file's candidate if it is valid on its own, and otherwise its last valid version. */
export function chooseVersion(current: CurrentFile, contributionOf: ContributionOf): Choice {
  const { file, running, stored, isReread = false, isTurnedOff = false } = current
  const candidate = contributionOf(candidateOf(current))
  const content = lastGoodOf(current)
  const lastGood = content === candidate.content ? candidate : content && contributionOf(content)
  const chosen = ifValid(candidate) ?? ifValid(lastGood)
  return { file, running, stored, isReread, isTurnedOff, candidate, lastGood, chosen }
}

/**
 * Returns a file's newest content, with two exceptions in which an earlier content stays. An HCL file that has lost a
 * setting may be incomplete, and settings apply together. A blank file may still be being written, unless a requested
 * reload has found it commented out.
 */
function candidateOf(current: CurrentFile): ConfigContent {
  const newest = current.file.content
  const lastGood = lastGoodOf(current)
  const { settingsSource } = current
  if (settingsSource !== undefined && lacksKeys(newest.settings, settingsSource.settings)) return settingsSource
  if (!newest.blank || current.isTurnedOff === true) return newest
  return lastGood?.ok === true && !lastGood.blank ? lastGood : newest
}

/** Returns a version if it has no error of its own. */
export const ifValid = (version: Contribution | undefined): Contribution | undefined =>
  version?.content.ok === true && version.entries.ok ? version : undefined

/** Replaces a chosen candidate with the last valid version. If that was chosen already, no version runs. */
export function fallBack(choice: Choice): Choice {
  const { chosen, candidate, lastGood } = choice
  return { ...choice, chosen: chosen === candidate && lastGood !== candidate ? ifValid(lastGood) : undefined }
}

export const isRejected = ({ chosen, candidate }: Choice): boolean => chosen !== candidate

/** Whether the last load applied the chosen version. */
export const wasRunning = ({ chosen, running }: Choice): boolean => chosen !== undefined && chosen.content === running

/** Whether the data directory has the chosen version, so this process or an earlier one has applied it. */
export const wasStored = ({ chosen, stored }: Choice): boolean =>
  chosen !== undefined && chosen.content.text === stored?.text

/** Returns the same choice of contents, with declarations that were completed again. */
export function withContributions(choice: Choice, contributionOf: ContributionOf): Choice {
  const candidate = contributionOf(choice.candidate.content)
  const lastGood =
    choice.lastGood === choice.candidate ? candidate : choice.lastGood && contributionOf(choice.lastGood.content)
  return { ...choice, candidate, lastGood, chosen: isRejected(choice) ? choice.chosen && lastGood : candidate }
}

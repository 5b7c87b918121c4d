import { combine } from '../combine/combine.js'
import { contributionOf, type Contribution } from '../combine/contribution.js'
import { recombine, type Combination } from '../combine/recombine.js'
import { entriesOf, type EntryLimits } from '../complete/entries.js'
import type { DiskFile } from '../disk/read-file.js'
import type { LoadedFile } from '../loaded-file.js'
import type { ConfigContent } from '../read/content.js'
import type { Combine } from './conflicts/resolve-conflicts.js'
import { cleanReport } from './file-reports.js'

/** The pure functions that are too slow to repeat for each of thousands of unchanged files. */
export interface Computations {
  readonly contribution: (content: ConfigContent, limits: EntryLimits) => Contribution
  readonly combine: Combine
  readonly cleanReport: (file: DiskFile, version: Contribution) => LoadedFile
}

export const uncached: Computations = {
  contribution: (content, limits) => contributionOf(content.file, content, entriesOf(content, limits)),
  combine,
  cleanReport,
}

/** Returns the same functions with caches. Their results are equal, except for the order of the keys in maps. */
export function cached(): Computations {
  let contributions = new WeakMap<ConfigContent, Contribution>()
  let outputSize: number | undefined
  let lastCombination: Combination | undefined
  const reports = new WeakMap<Contribution, LoadedFile>()
  return {
    contribution(content, limits) {
      if (limits.checkOutputMaxSize !== outputSize) contributions = new WeakMap()
      outputSize = limits.checkOutputMaxSize
      let result = contributions.get(content)
      if (result === undefined) contributions.set(content, (result = uncached.contribution(content, limits)))
      return result
    },
    combine(versions, rules) {
      const result = recombine(lastCombination, versions, rules) ?? combine(versions, rules)
      const { scriptsAllowed, settings } = rules
      if (result.problems.length === 0)
        lastCombination = { ...result, contributions: versions, scriptsAllowed, settings }
      return result
    },
    cleanReport(file, version) {
      let result = reports.get(version)
      if (result?.hash !== file.hash) reports.set(version, (result = cleanReport(file, version)))
      return result
    },
  }
}

import { combine, type CombineRules } from '../../combine/combine.js'
import type { Disk } from '../../disk/disk.js'
import type { ConfigContent } from '../../read/content.js'
import type { DeclaredService } from '../../types.js'
import { pastEvent } from '../deployment.js'
import type { Memory } from '../memory.js'
import { ifValid, type ContributionOf } from '../versions.js'
import type { EntryState, Removal } from './entry-state.js'
import { checksIn, entryKey, noEntries, removedEntries, withEntries, type Entry } from './declared-entries.js'

/**
 * Returns what the previous process ran, so that a start finds the removals that happened while no agent was running.
 * `declared` omits the files that are unchanged, since they remove nothing.
 */
export function inheritEntries(
  memory: Memory,
  disk: Disk,
  rules: CombineRules,
  contributionOf: ContributionOf,
): EntryState {
  /** Returns none if the settings now forbid one of them. */
  const entriesIn = (content: ConfigContent): readonly Entry[] => {
    const version = ifValid(contributionOf(content))
    if (version === undefined) return []
    const { declared, problems } = combine([version], rules)
    return problems.length === 0 ? removedEntries(declared, noEntries) : []
  }
  const removals = memory.heldVersions.flatMap(({ content, heldBy }) =>
    withInnerChecks(entriesIn(content)).flatMap((entry): Removal | [] => {
      const paths = heldBy.get(entryKey(entry)) ?? []
      return paths.length === 0 ? [] : { ...entry, text: content.text, event: pastEvent, state: 'held', heldBy: paths }
    }),
  )
  const inChangedFiles = [...memory.files].flatMap(([path, { stored }]) =>
    stored === undefined || stored === disk.byPath.get(path)?.content ? [] : entriesIn(stored),
  )
  const { unfinished } = memory.entries
  return { declared: withEntries(noEntries, [...inChangedFiles, ...removals]), removals, unfinished }
}

const withInnerChecks = (entries: readonly Entry[]): readonly Entry[] => [
  ...entries,
  ...entries.flatMap(({ list, declared }) => (list === 'services' ? checksIn(declared as DeclaredService) : [])),
]

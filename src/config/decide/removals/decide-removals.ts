import type { Disk } from '../../disk/disk.js'
import type { Changes } from '../changes.js'
import type { ResolvedConflicts } from '../conflicts/resolve-conflicts.js'
import { eventAt, isRecent, nextDeployment, type Deployment, type Moment } from '../deployment.js'
import { lastGoodOf, type Memory } from '../memory.js'
import { advanceRemovals } from './advance-removals.js'
import { entryKey, removedEntries, serviceIdOf, withEntries, type Entry } from './declared-entries.js'
import { isRunning, type EntryState, type Removal } from './entry-state.js'
import { withoutRemovedScripts } from './removed-scripts.js'
import { unfinishedFiles } from './unfinished-files.js'

interface RemovalInput {
  readonly memory: Memory
  readonly disk: Disk
  readonly changes: Changes
  readonly conflicts: ResolvedConflicts
  readonly moment: Moment
  readonly scriptsAllowed: boolean
}

export interface RemovalDecision {
  readonly entries: EntryState
  readonly deletions: Memory['deletions']
  readonly deployment: Deployment
}

/**
 * Decides when something that the chosen versions no longer declare stops running:
 * - What an HCL file drops runs until the file has settled.
 * - The entries of a deleted file run until the deployment ends. With a `REVISION` file, so do those of an edited file.
 * - If a deployment leaves a file invalid or blank, whatever the deployment removed runs until that file is fixed.
 */
export function decideRemovals(before: EntryState, input: RemovalInput): RemovalDecision {
  const { changes, conflicts, moment, scriptsAllowed } = input
  const { choices, combined } = conflicts
  const existing = unfinishedFiles(before.unfinished, choices, moment)
  // A renamed file counts as deleted only if it is rejected under its new name.
  const failedRenames = changes.renames.filter(({ to }) => existing.has(to))
  const deletions = new Map([...changes.deletions, ...failedRenames.map(({ from, event }) => [from, event] as const)])
  const unfinished = new Map([...existing, ...[...before.unfinished].filter(([path]) => deletions.has(path))])

  const added = newRemovals(before, input)
  const earlier = scriptsAllowed ? before.removals : withoutRemovedScripts(before.removals)
  const removals = advanceRemovals([...earlier, ...added], {
    before: before.declared,
    combined,
    unfinished,
    settling: changes.settling,
    hasDeletions: deletions.size > 0,
    moment,
  })

  const events = [...added, ...removals, ...existing.values()].map(({ event }) => event)
  const deployment = nextDeployment(moment, {
    saved: changes.saved.map(({ path }) => path),
    deleted: changes.deleted,
    hasNewEvents: events.some(event => event.at === moment.now && isRecent(event, moment)),
  })
  const declared = withEntries(combined.declared, removals.filter(isRunning))
  return { entries: { declared, removals, unfinished }, deletions, deployment }
}

function newRemovals(before: EntryState, { memory, disk, conflicts, moment }: RemovalInput): readonly Removal[] {
  const known = new Map(before.removals.map(removal => [entryKey(removal), removal]))
  const textOf = (entry: Entry): string => {
    const { origin } = entry.declared
    // A check may be inside a service whose removal is pending, and so come from an older version of its file.
    const service = known.get(entryKey({ list: 'services', id: serviceIdOf(entry) }))
    if (service?.declared.origin === origin) return service.text
    return lastGoodOf(memory.files.get(origin.file))?.text ?? ''
  }
  // A REVISION file shows that a tool deploys these files, and such a tool cannot choose the order of its writes.
  const state = disk.revisionFiles.length > 0 ? 'delayed' : 'settling'
  const added = new Map<string, Removal>()
  for (const entry of removedEntries(before.declared, conflicts.combined.declared)) {
    const key = entryKey(entry)
    if (known.has(key) || added.has(key)) continue
    added.set(key, { ...entry, text: textOf(entry), state, event: eventAt(moment), heldBy: [] })
  }
  return [...added.values()]
}

/**
 * Whether a check in `file` may refer to a service that the files no longer declare. The file would have been accepted
 * just before the service's removal. If it were rejected now, it would hold that removal, and the service would run
 * without the check.
 */
export function wasJustDeclared({ declared, removals }: EntryState, id: string, file: string, moment: Moment): boolean {
  const service = declared.services.get(id)
  if (service !== undefined && service.origin.file !== file) return true
  return removals.some(
    one => one.list === 'services' && one.id === id && (isRunning(one) || isRecent(one.event, moment)),
  )
}

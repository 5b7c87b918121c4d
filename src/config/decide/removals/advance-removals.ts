import { grouped } from '../../../lib/data/grouped.js'
import type { Combined } from '../../combine/combine.js'
import type { ConfigContent } from '../../read/content.js'
import type { DeclaredEntries, DeclaredObject, DeclaredService } from '../../types.js'
import { declares, serviceIdOf, type Entry } from './declared-entries.js'
import { eventAt, isRecent, type Moment } from '../deployment.js'
import { isRunning, type Removal, type UnfinishedFile, type UnfinishedFiles } from './entry-state.js'

/** An HCL file that never settles retains the entries of at most this many versions. */
const maxSettlingVersions = 16

interface RemovalContext {
  /** What ran before this load. */
  readonly before: DeclaredEntries
  readonly combined: Pick<Combined, 'declared' | 'checkFiles'>
  readonly unfinished: UnfinishedFiles
  readonly settling: ReadonlyMap<string, unknown>
  readonly hasDeletions: boolean
  readonly moment: Moment
}

/** Returns the state of the removals after a load, without those that are final or whose entries are back. */
export function advanceRemovals(removals: readonly Removal[], context: RemovalContext): readonly Removal[] {
  if (removals.length === 0) return removals
  const { unfinished, moment } = context
  const justBroken = [...unfinished].filter(([, { event }]) => isRecent(event, moment))
  const advanced = withoutOldVersions(withoutReplaced(removals, context).map(one => advance(one, justBroken, context)))
  const services = new Map(advanced.flatMap(one => (one.list === 'services' && isRunning(one) ? [[one.id, one]] : [])))
  return advanced
    .map(removal => {
      // A check runs at least as long as its service.
      const service = services.get(serviceIdOf(removal))
      if (service === undefined || (isRunning(removal) && service.state !== 'held')) return removal
      return { ...removal, state: service.state, heldBy: [...new Set([...removal.heldBy, ...service.heldBy])] }
    })
    .filter(removal => isRunning(removal) || isRecent(removal.event, moment))
}

function advance(
  removal: Removal,
  justBroken: readonly (readonly [string, UnfinishedFile])[],
  { unfinished, settling, hasDeletions, moment }: RemovalContext,
): Removal {
  const { state, event, declared } = removal
  const isInProgress = isRecent(event, moment) || state === 'settling'
  const heldBy = new Set(removal.heldBy.filter(path => unfinished.has(path)))
  for (const [path, { content }] of isInProgress ? justBroken : [])
    if (isRunning(removal) || (content !== undefined && mayDeclare(content, removal))) heldBy.add(path)
  if (heldBy.size > 0) return { ...removal, state: 'held', heldBy: [...heldBy] }
  if (!moment.mayDelay || state === 'applied') return { ...removal, state: 'applied', heldBy: [] }
  // The correction of the files that held a removal is a deployment too, and may not be complete yet. While any file is
  // missing, removals from edited files wait as well, since a file that is deleted and copied again looks edited.
  if (state === 'held' || (state === 'settling' && hasDeletions))
    return { ...removal, state: 'delayed', heldBy: [], event: eventAt(moment) }
  if (state === 'delayed' && isInProgress) return removal
  return { ...removal, state: settling.has(declared.origin.file) ? 'settling' : 'applied' }
}

/** Drops the entries that the files declare again, and the services that have lost a check's ID to something else. */
function withoutReplaced(removals: readonly Removal[], { before, combined }: RemovalContext): readonly Removal[] {
  const { declared, checkFiles } = combined
  const incomplete = new Set<string>()
  const compareOwner = (check: string, service: string): void => {
    if (checkFiles.has(check) && declared.checks.get(check)?.definition.serviceId !== service) incomplete.add(service)
  }
  for (const [id, { definition }] of before.checks) compareOwner(id, definition.serviceId)
  // A service whose removal was applied could otherwise return without its check.
  for (const removal of removals)
    if (removal.list === 'checks' && !before.services.has(serviceIdOf(removal)))
      compareOwner(removal.id, serviceIdOf(removal))
  return removals.filter(entry => {
    if (entry.list === 'checks') return !checkFiles.has(entry.id)
    if (declares(declared, entry, before)) return false
    if (entry.list !== 'services') return true
    return (
      !incomplete.has(entry.id)
      && (entry.declared as DeclaredService).definition.checks.every(({ id }) => !checkFiles.has(id))
    )
  })
}

function withoutOldVersions(removals: readonly Removal[]): readonly Removal[] {
  const byFile = grouped(
    removals.filter(({ state }) => state === 'settling'),
    ({ declared }) => declared.origin.file,
  )
  const old = new Set(
    [...byFile.values()].flatMap(ofFile =>
      [...grouped(ofFile, ({ text }) => text).values()].slice(0, -maxSettlingVersions).flat(),
    ),
  )
  return removals.map(removal => (old.has(removal) ? { ...removal, state: 'applied' } : removal))
}

/**
 * Whether an invalid file may declare an entry. If so, the entry runs again even though its removal was applied before
 * the file became invalid.
 */
function mayDeclare({ text, diagnostics }: ConfigContent, { list, id, declared }: Entry): boolean {
  const name = list === 'objects' ? (declared as DeclaredObject).definition.name : id
  return text.includes(`"${name}"`) || text.includes(`'${name}'`) || diagnostics[0]?.code === 'unreadable'
}

import { grouped } from '../../lib/data/grouped.js'
import { count } from '../../lib/text/count.js'
import type { Combined } from '../combine/combine.js'
import type { ConfigContent } from '../read/content.js'
import type { DeclaredCheck, DeclaredObject, DeclaredService, Diagnostic } from '../types.js'
import { declares, type Entry } from './declared-entries.js'
import type { DeploymentEvent } from './deployments.js'

/** An entry that the files no longer declare, for as long as it may turn out to have moved. */
export interface Removal extends Entry {
  /** The content of its file that last declared it. */
  readonly text: string
  readonly event: DeploymentEvent
  /**
   * The entry runs until the state is `applied`. The state is `held` while `heldBy` lists any invalid file, and
   * `delayed` while the removal waits for its event to end.
   */
  readonly state: 'new' | 'delayed' | 'held' | 'applied'
  readonly heldBy: readonly string[]
}

export interface InvalidFile {
  /** When it became invalid. */
  readonly event: DeploymentEvent
  readonly content?: ConfigContent
}

export interface RemovalContext {
  readonly combined: Pick<Combined, 'declared' | 'checkFile'>
  /** By path. */
  readonly invalid: ReadonlyMap<string, InvalidFile>
  /** In monotonic ms. */
  readonly now: number
  /** False for a requested reload, which ends all delays. */
  readonly mayDelay: boolean
  /** Records an event in the deployment in progress. */
  readonly record: () => DeploymentEvent
}

export const isRunning = ({ state }: Removal): boolean => state !== 'applied'

/** Returns the state of the removals after a load, without those that are final or whose entries are back. */
export function advanceRemovals(removals: readonly Removal[], context: RemovalContext): readonly Removal[] {
  const { combined, invalid, now } = context
  const justBroken = [...invalid].filter(([, { event }]) => now < event.endsAt)
  const advanced = removals
    .filter(removal => !isReplaced(removal, combined))
    .map(removal => advance(removal, justBroken, context))
  const services = new Map(advanced.flatMap(one => (one.list === 'services' && isRunning(one) ? [[one.id, one]] : [])))
  return advanced
    .map(removal => {
      // A service must not run without a check that another file declares for it.
      const service = services.get(serviceIdOf(removal))
      return service === undefined ? removal : { ...removal, state: service.state, heldBy: service.heldBy }
    })
    .filter(removal => isRunning(removal) || now < removal.event.endsAt)
}

function advance(
  removal: Removal,
  justBroken: readonly (readonly [string, InvalidFile])[],
  { invalid, now, mayDelay, record }: RemovalContext,
): Removal {
  const isRecent = now < removal.event.endsAt
  const heldBy = new Set(removal.heldBy.filter(path => invalid.has(path)))
  for (const [path, { content }] of isRecent ? justBroken : [])
    if (isRunning(removal) || (content !== undefined && mayDeclare(content, removal))) heldBy.add(path)
  if (heldBy.size > 0) return { ...removal, state: 'held', heldBy: [...heldBy] }
  // The files that held this removal are no longer invalid. Their correction is a deployment too and may not be
  // complete yet, so the removal is delayed once more.
  if (removal.state === 'held' && mayDelay) return { ...removal, state: 'delayed', heldBy: [], event: record() }
  const isDelayed = removal.state === 'delayed' && isRecent && mayDelay
  return { ...removal, state: isDelayed ? 'delayed' : 'applied', heldBy: [] }
}

const serviceIdOf = ({ list, declared }: Entry): string =>
  list === 'checks' ? (declared as DeclaredCheck).definition.serviceId : ''

/** Whether the files declare the entry again, or give one of its checks to something else. */
function isReplaced(entry: Entry, { declared, checkFile }: RemovalContext['combined']): boolean {
  if (entry.list === 'checks') return checkFile(entry.id) !== undefined
  const checks = entry.list === 'services' ? (entry.declared as DeclaredService).definition.checks : []
  return declares(declared, entry) || checks.some(({ id }) => checkFile(id) !== undefined)
}

/**
 * Whether an invalid file may declare an entry. If so, the entry runs again even though its removal was applied before
 * the file became invalid.
 */
function mayDeclare({ text, diagnostics }: ConfigContent, { list, id, declared }: Entry): boolean {
  const name = list === 'objects' ? (declared as DeclaredObject).definition.name : id
  return text.includes(`"${name}"`) || text.includes(`'${name}'`) || diagnostics[0]?.code === 'unreadable'
}

const nouns = {
  services: ['service', 'services'],
  checks: ['check', 'checks'],
  templates: ['template', 'templates'],
  watches: ['watch', 'watches'],
  key: ['key', 'keys'],
  prefix: ['directory of keys', 'directories of keys'],
  query: ['prepared query', 'prepared queries'],
  node: ['node', 'nodes'],
} as const

function describe(removals: readonly Removal[]): string {
  const byKind = grouped(removals, ({ list, declared }) =>
    list === 'objects' ? (declared as DeclaredObject).definition.kind : list,
  )
  return [...byKind].map(([kind, { length }]) => `${length} ${nouns[kind][length === 1 ? 0 : 1]}`).join(', ')
}

/** Returns a warning for each file that holds removals. It names no entry, since a key's name needs a permission. */
export function heldRemovalWarnings(removals: readonly Removal[]): readonly Diagnostic[] {
  return [...new Set(removals.flatMap(({ heldBy }) => heldBy))].map((file): Diagnostic => {
    const held = removals.filter(({ heldBy }) => heldBy.includes(file))
    const sources = [...new Set(held.map(({ declared }) => declared.origin.file))]
    const from = sources.length > 3 ? count(sources.length, 'file') : sources.join(', ')
    return {
      severity: 'warning',
      code: 'removal-held',
      at: { file, line: 1, column: 1 },
      message: `the removal of ${describe(held)} from ${from} is held, because ${file} became invalid with the same change`,
      hint: 'fix or remove that file; after that, the entries that no file declares are removed',
    }
  })
}

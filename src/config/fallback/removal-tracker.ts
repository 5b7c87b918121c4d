import type { Combined } from '../combine/combine.js'
import type { ConfigContent } from '../read/content.js'
import type { DeclaredEntries } from '../types.js'
import type { VersionChoice } from './version-choice.js'
import { entryKey, removedEntries, serviceIdOf, withEntries, type Entry } from './declared-entries.js'
import { Deployments, type DeploymentEvent } from './deployments.js'
import type { FileSet } from './file-set.js'
import { advanceRemovals, isRunning, type Removal } from './removals.js'
import { lacksKeys } from './settings-guards.js'
import type { TrackedFile } from './tracked-file.js'
import { unfinishedFiles, type UnfinishedFile } from './unfinished-files.js'

/** How long a changed HCL file may still be incomplete, in ms. A partly written HCL file can be valid. */
const settleDelayMs = 2000

/** What one load passes on to the next. */
export interface RemovalState {
  /** What runs, including the entries whose removal is delayed or held. */
  readonly declared: DeclaredEntries
  readonly removals: readonly Removal[]
  readonly unfinished: ReadonlyMap<string, UnfinishedFile>
  /** The blank file that holds the removal of agent settings. */
  readonly settingsHeldBy: string | undefined
}

/**
 * Decides when something that the files no longer declare stops running:
 * - A blank file removes nothing.
 * - What an HCL file drops runs until the file has settled.
 * - The entries of a deleted file run until the deployment ends.
 * - If a deployment leaves a file invalid or blank, whatever the deployment removed runs until that file is fixed.
 */
export class RemovalTracker {
  readonly #files: FileSet
  readonly #deployments = new Deployments()
  /** The deletions that have not taken effect yet, by path. */
  #deletions = new Map<string, DeploymentEvent>()
  /** A renamed file counts as deleted only if it is rejected under its new name. */
  #renames: { readonly from: string; readonly to: string; readonly event: DeploymentEvent }[] = []
  /** The HCL files that may be incomplete, and until when. */
  readonly #settling = new Map<string, { readonly content: ConfigContent; readonly endsAt: number }>()
  #now = 0
  #mayDelay = false
  readonly #record = (): DeploymentEvent => this.#deployments.record(this.#now)

  constructor(files: FileSet) {
    this.#files = files
  }

  /** The deleted files that have not taken effect yet. */
  get deleted(): readonly TrackedFile[] {
    return [...this.#deletions.keys()].flatMap(path => this.#files.get(path) ?? [])
  }

  isSettling(path: string): boolean {
    return this.#settling.has(path)
  }

  /**
   * Starts a load, and sets each file's candidate. Returns whether any file was written or deleted.
   * @param mayDelay false for a requested reload, which ends all delays
   */
  start(changed: readonly TrackedFile[], now: number, mayDelay: boolean): boolean {
    this.#now = now
    this.#mayDelay = mayDelay
    for (const { path, format, newest, running } of changed) {
      this.#deployments.recordChange(path, now)
      if (format !== 'hcl' || newest === (this.#settling.get(path)?.content ?? running)) continue
      if (!newest.ok || newest.blank || /^\s*\{/.test(newest.text)) this.#settling.delete(path)
      else this.#settling.set(path, { content: newest, endsAt: now + settleDelayMs })
    }
    for (const [path, { endsAt }] of this.#settling) if (!mayDelay || now >= endsAt) this.#settling.delete(path)
    for (const file of this.#files.files) file.candidate = this.#candidateOf(file)
    const before = this.#deletions
    const renamed = new Map(changed.filter(({ newest }) => newest.ok && !newest.blank).map(one => [one.hash, one.path]))
    this.#renames = []
    this.#deletions = new Map()
    for (const [path, { hash }] of mayDelay ? this.#files.deleted : []) {
      const event = before.get(path) ?? this.#deployments.recordDeletion(path, now)
      if (now >= event.endsAt) continue
      const to = renamed.get(hash)
      if (to === undefined) this.#deletions.set(path, event)
      else this.#renames.push({ from: path, to, event })
    }
    return changed.length > 0 || [...this.#files.deleted.keys()].some(path => !before.has(path))
  }

  #candidateOf(file: TrackedFile): ConfigContent {
    const { newest, running, path } = file
    if (newest === running) return newest
    // Settings apply together, so a version that drops one waits as a whole.
    const dropsSettings = this.#settling.has(path) && lacksKeys(newest.settings, running?.settings)
    return (newest.blank || dropsSettings) && file.fallback?.ok === true ? file.fallback : newest
  }

  /** Returns a blank file into which agent settings may have moved, if this load finds that any are gone. */
  settingsHolder(
    before: Pick<RemovalState, 'unfinished' | 'settingsHeldBy'>,
    choices: readonly VersionChoice[],
  ): string | undefined {
    return [...unfinishedFiles(before.unfinished, choices, this.#record)].find(
      ([path, { isBlank, event }]) => path === before.settingsHeldBy || (isBlank && this.#now < event.endsAt),
    )?.[0]
  }

  /**
   * Whether a check in `file` may refer to a service that the files no longer declare. The file would have been
   * accepted just before the service's removal. If it were rejected now, it would hold that removal, and the service
   * would run without the check.
   */
  wasJustDeclared({ declared, removals }: RemovalState, id: string, file: string): boolean {
    const isPending = (removal: Removal): boolean => isRunning(removal) || this.#now < removal.event.endsAt
    return (
      (declared.services.get(id)?.origin.file ?? file) !== file
      || removals.some(one => one.id === id && one.list === 'services' && isPending(one))
    )
  }

  /**
   * Ends a load. Returns what should run, and the files with delayed removals with their due times in monotonic ms.
   * @param stored what an earlier process persisted, by path
   */
  finish(
    before: RemovalState,
    combined: Combined,
    choices: readonly VersionChoice[],
    stored: ReadonlyMap<string, string>,
  ): Omit<RemovalState, 'settingsHeldBy'> & { readonly waiting: ReadonlyMap<string, number> } {
    const unfinished = unfinishedFiles(before.unfinished, choices, this.#record)
    for (const { from, to, event } of this.#renames) if (unfinished.has(to)) this.#deletions.set(from, event)
    for (const [path, known] of before.unfinished) if (this.#deletions.has(path)) unfinished.set(path, known)
    const all = new Map(before.removals.map(removal => [entryKey(removal), removal]))
    const textOf = (entry: Entry): string => {
      const { origin } = entry.declared
      const service = all.get(entryKey({ list: 'services', id: serviceIdOf(entry) }))
      if (service?.declared.origin === origin) return service.text
      return this.#files.get(origin.file)?.running?.text ?? stored.get(origin.file) ?? ''
    }
    for (const entry of removedEntries(before.declared, combined.declared))
      if (!all.has(entryKey(entry)))
        all.set(entryKey(entry), {
          ...entry,
          text: textOf(entry),
          state: 'settling',
          event: this.#record(),
          heldBy: [],
        })
    const removals = advanceRemovals([...all.values()], {
      before: before.declared,
      combined,
      unfinished,
      settling: this.#settling,
      hasDeletions: this.#deletions.size > 0,
      now: this.#now,
      mayDelay: this.#mayDelay,
      record: this.#record,
    })
    for (const path of this.#files.deleted.keys()) if (!this.#deletions.has(path)) this.#files.forget(path)
    if (!this.#mayDelay) this.#deployments.end()
    const declared = withEntries(combined.declared, removals.filter(isRunning))
    return { declared, unfinished, removals, waiting: this.#waiting(removals) }
  }

  #waiting(removals: readonly Removal[]): ReadonlyMap<string, number> {
    const waiting = new Map<string, number>()
    const add = (path: string, event: DeploymentEvent | undefined): void => {
      if (event !== undefined && this.#now < event.endsAt)
        waiting.set(path, Math.min(event.endsAt, waiting.get(path) ?? Infinity))
    }
    for (const [path, event] of this.#deletions) add(path, event)
    for (const [path, event] of this.#settling) if (this.#files.get(path)?.candidate !== event.content) add(path, event)
    for (const { state, declared, event } of removals) {
      const { file } = declared.origin
      if (state === 'delayed') add(file, event)
      if (state === 'settling') add(file, this.#settling.get(file))
    }
    return waiting
  }
}

import type { Combined } from '../combine/combine.js'
import type { DeclaredEntries, Diagnostic } from '../types.js'
import type { VersionChoice } from './choose-versions.js'
import { entryKey, noEntries, removedEntries, withEntries, type Entry } from './declared-entries.js'
import { Deployments, pastEvent, type DeploymentEvent } from './deployments.js'
import type { FileSet } from './file-set.js'
import { decodeRemovals, encodeRemovals, removalRecordKey, type ReadEntries } from './removal-record.js'
import { advanceRemovals, heldRemovalWarnings, isRunning, type InvalidFile, type Removal } from './removals.js'
import type { LoadTiming, TrackedFile } from './tracked-file.js'

interface RemovalState {
  /** What runs, including the entries whose removal is delayed or held. */
  readonly declared: DeclaredEntries
  readonly invalid: ReadonlyMap<string, InvalidFile>
  readonly removals: readonly Removal[]
}

export interface RemovalResult extends RemovalState {
  readonly warnings: readonly Diagnostic[]
  /** The files with delayed removals, and when those are due in monotonic ms. */
  readonly waiting: ReadonlyMap<string, number>
}

export interface RemovalInput {
  readonly combined: Combined
  readonly choices: readonly VersionChoice[]
  readonly timing: LoadTiming
  readonly now: number
  /** Returns what an earlier process persisted, by path. */
  readonly stored: () => ReadonlyMap<string, string>
  readonly read: ReadEntries
}

/** A preview must not prolong a deployment. */
const previewEvent: DeploymentEvent = { endsAt: Infinity }

/**
 * Decides when entries that were removed from the files stop running. The entries of a deleted file run until the
 * deployment ends. If the same deployment made a file invalid, all removed entries run for as long as that file is
 * invalid, since they may have moved into it.
 */
export class RemovalTracker {
  readonly #files: FileSet
  readonly #deployments = new Deployments()
  /** The deleted files that have not taken effect yet, by path. */
  #deleted = new Map<string, { readonly file: TrackedFile; readonly event: DeploymentEvent }>()
  #state: RemovalState | undefined

  constructor(files: FileSet) {
    this.#files = files
  }

  /** Call it at the start of a load, once the files have been read. Returns the deleted files that still count. */
  recordChanges(
    changed: readonly TrackedFile[],
    timing: LoadTiming,
    now: number,
  ): { readonly deleted: readonly TrackedFile[]; readonly isDelayed: boolean } {
    if (timing === 'preview') return { deleted: [], isDelayed: false }
    const before = this.#deleted
    for (const { path } of changed) this.#deployments.recordChange(path, now)
    this.#deleted = new Map()
    if (timing === 'at once') return { deleted: [], isDelayed: false }
    const renamed = new Set(changed.flatMap(({ hash }) => (hash === '' ? [] : hash)))
    for (const [path, file] of this.#files.deleted) {
      const event = before.get(path)?.event ?? this.#deployments.recordDeletion(path, now)
      if (now < event.endsAt && !renamed.has(file.hash)) this.#deleted.set(path, { file, event })
    }
    return {
      deleted: [...this.#deleted.values()].map(({ file }) => file),
      isDelayed: changed.length === 0 && [...this.#files.deleted.keys()].every(path => before.has(path)),
    }
  }

  /** The IDs of the services whose removal is delayed, which checks in other files may still refer to. */
  delayedServices(timing: LoadTiming, now: number): readonly string[] {
    if (typeof timing !== 'number' || this.#state === undefined) return []
    const { declared, removals } = this.#state
    return [
      ...[...declared.services].flatMap(([id, { origin }]) => (this.#deleted.has(origin.file) ? id : [])),
      ...removals.flatMap(({ list, id, state, event }) =>
        list === 'services' && state === 'delayed' && now < event.endsAt ? id : [],
      ),
    ]
  }

  /** Returns what should run. It takes effect only through {@link commit}. */
  evaluate(input: RemovalInput): RemovalResult {
    const { combined, timing, now } = input
    const mayDelay = typeof timing === 'number'
    const record = (): DeploymentEvent => (timing === 'preview' ? previewEvent : this.#deployments.record(now))
    const before = this.#state ?? restoredState(input)
    const deleted = mayDelay ? this.#deleted : new Map<string, never>()
    const invalid = invalidFiles(before.invalid, input.choices, record)
    for (const [path, known] of before.invalid) if (deleted.has(path)) invalid.set(path, known)
    const removed =
      this.#state !== undefined
        ? removedEntries(before.declared, combined.declared).map(entry => this.#withText(entry))
        : [...invalid.keys()].some(path => !before.invalid.has(path))
          ? previousEntries(input)
          : []
    const all = new Map(before.removals.map(removal => [entryKey(removal), removal]))
    // While any file is missing, removals from edited files are delayed too. A deployment may be replacing all files,
    // and a file that is deleted and copied again at once looks edited.
    const state = deleted.size > 0 ? 'delayed' : 'new'
    for (const entry of removed) {
      if (!all.has(entryKey(entry))) all.set(entryKey(entry), { ...entry, state, event: record(), heldBy: [] })
    }
    const removals = advanceRemovals([...all.values()], { combined, invalid, now, mayDelay, record })
    const waiting = new Map([...deleted].map(([path, { event }]) => [path, event.endsAt]))
    for (const { state, declared, event } of removals)
      if (state === 'delayed' && now < event.endsAt) waiting.set(declared.origin.file, event.endsAt)
    const declared = withEntries(combined.declared, removals.filter(isRunning))
    return { declared, invalid, removals, waiting, warnings: heldRemovalWarnings(removals) }
  }

  /** Accepts the result of a load. Returns what a later process needs to hold the same removals. */
  commit({ declared, invalid, removals }: RemovalResult, timing: LoadTiming): string | undefined {
    this.#state = { declared, invalid, removals }
    for (const path of this.#files.deleted.keys()) if (!this.#deleted.has(path)) this.#files.forget(path)
    if (timing === 'at once') this.#deployments.end()
    return encodeRemovals([...invalid.keys()], removals)
  }

  #withText(entry: Entry): Entry & Pick<Removal, 'text'> {
    return { ...entry, text: this.#files.get(entry.declared.origin.file)?.running?.text ?? '' }
  }
}

function invalidFiles(
  before: RemovalState['invalid'],
  choices: readonly VersionChoice[],
  record: () => DeploymentEvent,
): Map<string, InvalidFile> {
  const invalid = new Map<string, InvalidFile>()
  for (const { file, content } of choices)
    // An invalid file is empty for a moment when it is overwritten.
    if (content !== file.candidate || (file.newest.blank && before.has(file.path)))
      invalid.set(file.path, { event: before.get(file.path)?.event ?? record(), content: file.newest })
  return invalid
}

function restoredState({ stored, read }: RemovalInput): RemovalState {
  const { invalid, removals } = decodeRemovals(stored().get(removalRecordKey), read)
  return { declared: noEntries, invalid: new Map(invalid.map(path => [path, { event: pastEvent }])), removals }
}

/** The entries of the files that were changed or deleted while the agent was stopped. */
function previousEntries({ stored, read, choices }: RemovalInput): readonly (Entry & Pick<Removal, 'text'>)[] {
  const current = new Map(choices.map(({ file, content }) => [file.path, content?.text]))
  return [...stored()].flatMap(([path, text]) =>
    current.get(path) === text ? [] : read(path, text).map(entry => ({ ...entry, text })),
  )
}

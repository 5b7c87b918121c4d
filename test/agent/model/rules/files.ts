// From the disk to the declarations: what a load must contain, and when an entry may disappear.
import { hasWrongType, isUnreadable, type Content, type Disk, type DiskChange } from '../disk.js'
import { checkOf, describe, describeWithChecks, serviceOf, type Check, type Service } from '../entries.js'
import { describeItem, isExclusive, isSetting, type Item } from '../items.js'
import { hasService, isFullLoad, type Snapshot } from '../snapshot.js'
import { violated } from './violation.js'

const deletionDelayMs = 3000
const hclDelayMs = 2000
/** Edits that are this close are one change, even if the agent finds one of them only by polling. */
const sameChangeMs = 1000

export const entriesOf = (content: Content | undefined): readonly (Service | Check)[] =>
  content === undefined ? [] : [...content.services.map(serviceOf), ...content.checks.map(checkOf)]

/** The IDs that no other file may have, including the checks inside services. No two kinds share an ID in this test. */
export const idsOf = (content: Content | undefined): readonly string[] =>
  [
    ...entriesOf(content).flatMap(entry => [entry, ...('checks' in entry ? entry.checks : [])]),
    ...(content?.items.filter(isExclusive) ?? []),
  ].map(({ id }) => id)

const declares = (content: Content | undefined, id: string): boolean =>
  idsOf(content).includes(id) || content?.items.some(item => item.id === id) === true

/** A removed service goes at once if the files use the ID of one of its checks for another check. */
const givesWay = (service: string, before: Snapshot, now: Snapshot): boolean =>
  [...before.declared.checks.values()].some(check => {
    const other = now.declared.checks.get(check.id)
    return check.service === service && other !== undefined && (check.isInside || other.service !== service)
  })

interface Edit extends DiskChange {
  readonly at: number
  /** The number of full loads before it. */
  readonly loads: number
  /** Whether it damaged a file that was intact for the agent too. Of the empty files, only a new one counts. */
  readonly breaks: boolean
}

export class FileRules {
  readonly #edits: Edit[] = []
  /** By file and ID: the number of edits when the agent last had that entry as it was on disk. */
  readonly #applied = new Map<string, number>()
  #loads = 0
  #valueWritesRead = 0
  /** Since when every load has found a `REVISION` file. */
  #revisionSince = Infinity

  constructor(readonly disk: Disk) {}

  edited(change: DiskChange, at: number, { files }: Snapshot): void {
    const { file, before, after } = change
    const known = files.find(({ name }) => name === file)
    const isQuiet = !this.#edits.some(edit => edit.file === file && edit.at > at - 40_000 && edit.after === undefined)
    const wasIntact = isQuiet && before?.damage === undefined && (known?.diagnostics.length ?? 0) === 0
    const isInvalid =
      after?.damage === 'empty' ? known === undefined : after?.damage !== undefined && !isUnreadable(after)
    this.#edits.push({ ...change, at, loads: this.#loads, breaks: wasIntact && isInvalid })
  }

  verify(before: Snapshot, now: Snapshot): void {
    this.#revisionSince = now.revisions.size === 0 ? Infinity : Math.min(this.#revisionSince, now.at)
    for (const service of before.declared.services.values())
      if (!now.declared.services.has(service.id) && !givesWay(service.id, before, now))
        this.#verifyRemoval(service, before, now)
    for (const check of before.declared.checks.values())
      if (!check.isInside && !now.declared.checks.has(check.id) && hasService(now, check.service))
        this.#verifyRemoval(check, before, now)
    for (const item of before.declared.items)
      if (!now.declared.items.some(({ id }) => id === item.id)) this.#verifyRemoval(item, before, now)
    for (const { name, state, hash } of now.files) {
      const content = this.disk.versions.get(hash)
      if (state === 'applied' && content?.damage === undefined && !this.#mayWaitAsWhole(name, content, now))
        this.#verifyApplied(name, content, now)
    }
    for (const [directory, text] of now.revisions)
      if (text !== '' && text !== before.revisions.get(directory)) this.#verifyRevision(directory, text, now)
    if (isFullLoad(now)) {
      this.#loads++
      this.#valueWritesRead = this.disk.value.writes
    }
  }

  /** Whether the agent must have read the referenced file since it last changed, once everything has settled. */
  get isValueRead(): boolean {
    const { value, revisions } = this.disk
    return (
      this.#valueWritesRead === value.writes || [...revisions.values()].some(one => one.valueWrites === value.writes)
    )
  }

  /** The agent has read every file that was written before its revision, even without an event. */
  #verifyRevision(directory: string, text: string, now: Snapshot): void {
    const { disk } = this
    const revision = disk.revisions.get(directory)
    for (const [file, content] of revision?.text === text ? revision.files : []) {
      const hash = now.files.find(({ name }) => name === file)?.hash ?? ''
      if (disk.files.get(file) === content && hash !== disk.hashOf(file, content))
        violated('revision', `the agent has the revision ${text}, but has not read ${file}`)
    }
  }

  /** If an edit of an HCL file removes a setting, the whole edit waits. */
  #mayWaitAsWhole(file: string, content: Content | undefined, { waiting }: Snapshot): boolean {
    const hasMore = ({ after }: Edit) => after?.items.some(item => isSetting(item) && !declares(content, item.id))
    return file.endsWith('.hcl') && waiting.includes(file) && this.#edits.some(one => one.file === file && hasMore(one))
  }

  #verifyApplied(file: string, content: Content | undefined, now: Snapshot): void {
    for (const item of content?.items ?? []) {
      if (content === this.disk.files.get(file)) this.#applied.set(`${file} ${item.id}`, this.#edits.length)
      if (!isSetting(item) && !now.declared.items.map(describeItem).includes(describeItem(item)))
        violated('applied', `${file} has ${describeItem(item)}, but the agent does not`)
    }
    for (const entry of entriesOf(content)) {
      if (content === this.disk.files.get(file)) this.#applied.set(`${file} ${entry.id}`, this.#edits.length)
      if ('probe' in entry && !hasService(now, entry.service)) continue
      const declared = now.declared.services.get(entry.id) ?? now.declared.checks.get(entry.id)
      const inside = declared !== undefined && 'checks' in declared ? declared.checks.map(describe) : []
      const lacksCheck = 'checks' in entry && entry.checks.some(check => !inside.includes(describe(check)))
      if (describe(declared) !== describe(entry) || lacksCheck)
        violated(
          'applied',
          `${file} has ${describeWithChecks(entry)}, but the agent has ${describeWithChecks(declared)}`,
        )
    }
  }

  #verifyRemoval(entry: (Service | Check | Item) & { readonly file: string }, before: Snapshot, now: Snapshot): void {
    const { id, file } = entry
    const description = 'value' in entry ? describeItem(entry) : describe(entry)
    const isRetained = isSetting(entry) && this.disk.isSetupFile(file)
    const isDrop = ({ after }: Edit): boolean =>
      after === undefined ? !isRetained : after.damage === undefined && !hasWrongType(after) && !declares(after, id)
    const drops = this.#edits
      .slice(this.#applied.get(`${file} ${id}`))
      .filter(edit => edit.file === file && isDrop(edit))
    const [first] = drops
    if (first === undefined) {
      violated('lost', `${description} is gone, although no valid edit has removed it from ${file}`)
      return
    }
    const delayOf = ({ after, at }: Edit) =>
      after === undefined || (this.#revisionSince < at && !isSetting(entry))
        ? deletionDelayMs
        : file.endsWith('.hcl')
          ? hclDelayMs
          : 0
    if (!isFullLoad(now) && drops.every(drop => drop.loads === this.#loads && now.at < drop.at + delayOf(drop)))
      violated('removed-early', `${description} is gone ${now.at - first.at} ms after it has left ${file}`)
    const holder = drops.length === 1 && first.after === undefined ? this.#brokenWith(first) : undefined
    if (holder !== undefined && this.#isSplitByRestart(holder, file, before, now)) return
    // An invalid file holds a setting only if it may contain settings itself.
    if (holder !== undefined && (!isSetting(entry) || holder.after?.damage === 'empty'))
      violated(
        'not-held',
        `${description} is gone, but may have moved to ${holder.file} (${holder.after?.damage ?? ''})`,
      )
  }

  /** Whether the previous process saw the damage but not the deletion. The next one cannot know when that happened. */
  #isSplitByRestart(damage: Edit, deleted: string, before: Snapshot, now: Snapshot): boolean {
    const sawDamage = before.files.some(({ name, diagnostics }) => name === damage.file && diagnostics.length > 0)
    const sawDeletion = before.waiting.includes(deleted) || !before.files.some(({ name }) => name === deleted)
    return now.start !== undefined && sawDamage && !sawDeletion
  }

  /** Finds a file that the same change has damaged, and that was not touched since. */
  #brokenWith({ at, loads }: Edit): Edit | undefined {
    return this.#edits.find(
      edit =>
        edit.breaks
        && edit.loads === loads
        && Math.abs(edit.at - at) <= sameChangeMs
        && edit === this.#edits.findLast(({ file }) => file === edit.file),
    )
  }
}

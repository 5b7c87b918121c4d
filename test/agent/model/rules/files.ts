// From the disk to the declarations: what a load must contain, and when an entry may disappear.
import path from 'node:path'
import type { Content, Disk, DiskChange } from '../disk.js'
import { checkOf, describe, describeWithChecks, serviceOf, type Check, type Service } from '../entries.js'
import { hasService, isFullLoad, type Snapshot } from '../snapshot.js'
import { violated } from './violation.js'

const deletionDelayMs = 3000
const hclDelayMs = 2000
/** Edits that are this close are one change, even if the agent finds one of them only by polling. */
const sameChangeMs = 1000

export const entriesOf = (content: Content | undefined): readonly (Service | Check)[] =>
  content === undefined ? [] : [...content.services.map(serviceOf), ...content.checks.map(checkOf)]

/** Includes the checks inside services. Services and checks never share an ID in this test. */
export const idsOf = (content: Content | undefined): readonly string[] =>
  entriesOf(content).flatMap(entry => [entry.id, ...('checks' in entry ? entry.checks.map(({ id }) => id) : [])])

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

  constructor(readonly disk: Disk) {}

  edited(change: DiskChange, at: number, { files }: Snapshot): void {
    const { file, before, after } = change
    const known = files.find(one => path.basename(one.path) === file)
    const isQuiet = !this.#edits.some(edit => edit.file === file && edit.at > at - 40_000 && edit.after === undefined)
    const wasIntact = isQuiet && before?.damage === undefined && (known?.diagnostics.length ?? 0) === 0
    const isInvalid =
      after?.damage === 'empty' ? known === undefined : after?.damage !== undefined && after.damage !== 'dangling-link'
    this.#edits.push({ ...change, at, loads: this.#loads, breaks: wasIntact && isInvalid })
  }

  verify(before: Snapshot, now: Snapshot): void {
    for (const service of before.declared.services.values())
      if (!now.declared.services.has(service.id) && !givesWay(service.id, before, now))
        this.#verifyRemoval(service, now)
    for (const check of before.declared.checks.values())
      if (!check.isInside && !now.declared.checks.has(check.id) && hasService(now, check.service))
        this.#verifyRemoval(check, now)
    for (const { path: fullPath, state, hash } of now.files) {
      const content = this.disk.versions.get(hash)
      if (state === 'applied' && content?.damage === undefined)
        this.#verifyApplied(path.basename(fullPath), content, now)
    }
    if (isFullLoad(now)) this.#loads++
  }

  #verifyApplied(file: string, content: Content | undefined, now: Snapshot): void {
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

  #verifyRemoval(entry: (Service | Check) & { readonly file: string }, now: Snapshot): void {
    const { id, file } = entry

    const drops = this.#edits
      .slice(this.#applied.get(`${file} ${id}`))
      .filter(edit => edit.file === file && edit.after?.damage === undefined && !idsOf(edit.after).includes(id))
    const [first] = drops
    if (first === undefined) {
      violated('lost', `${describe(entry)} is gone, although no valid edit has removed it from ${file}`)
      return
    }
    const delayOf = ({ after }: Edit) =>
      after === undefined ? deletionDelayMs : file.endsWith('.hcl') ? hclDelayMs : 0
    if (!isFullLoad(now) && drops.every(drop => drop.loads === this.#loads && now.at < drop.at + delayOf(drop)))
      violated('removed-early', `${describe(entry)} is gone ${now.at - first.at} ms after it has left ${file}`)
    const holder = drops.length === 1 && first.after === undefined ? this.#brokenWith(first) : undefined
    if (holder !== undefined)
      violated(
        'not-held',
        `${describe(entry)} is gone, but may have moved to ${holder.file} (${holder.after?.damage ?? ''})`,
      )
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

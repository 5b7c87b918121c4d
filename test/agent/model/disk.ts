import { createHash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import type { watchDirectory } from '../../../src/agent/sources/files/directory-watch.js'
import type { Clock } from '../../../src/lib/async/clock.js'
import { writtenCheck, writtenService, type ServiceSpec, type StandaloneSpec } from './entries.js'
import { fileReference, writtenItems, wrongType, type Item } from './items.js'
import { namedFile, setupFiles, type FileStep, type Setup, type StepOf } from './steps.js'

export interface Content {
  readonly services: readonly ServiceSpec[]
  readonly checks: readonly StandaloneSpec[]
  readonly items: readonly Item[]
  /** Settings that no step changes. */
  readonly settings?: object
  /** A damaged file gets its entries back when it is saved again. Only the file of `-config-file` can be `missing`. */
  readonly damage?: StepOf<'damage'>['to'] | 'missing' | undefined
}

export interface DiskChange {
  readonly file: string
  readonly before: Content | undefined
  readonly after: Content | undefined
}

/** A `REVISION` file, and what was on the disk when it was written. */
export interface Revision {
  readonly text: string
  readonly files: ReadonlyMap<string, Content>
  readonly valueWrites: number
}

export type Method = Partial<Pick<FileStep, 'by' | 'event'>>

export const noContent: Content = { services: [], checks: [], items: [] }
const lateEventMs = 1700

export const isUnreadable = (content: Content | undefined): boolean =>
  content?.damage === 'dangling-link' || content?.damage === 'missing'

export const hasWrongType = (content: Content | undefined): boolean =>
  content?.items.some(({ value }) => value === wrongType) === true

/**
 * Real config directories behind symbolic links, and fake notifications of their changes. The file `x.json` is in the
 * directory `conf`. The file `more/x.json` is in `more` if the machine has several paths, and otherwise it is
 * `conf/more-x.json`.
 */
export class Disk {
  /** By name, including disabled files. */
  readonly files = new Map<string, Content>()
  /** Everything that was ever written, by its SHA-256. */
  readonly versions = new Map<string, Content>()
  /** By the path of the directory. */
  readonly revisions = new Map<string, Revision>()
  /** The file that `${file:PATH}` refers to. */
  readonly value = { exists: false, writes: 0 }
  onChange: (change: DiskChange) => void = () => undefined
  readonly #root: string
  readonly #clock: Clock
  readonly #watches = new Set<{ readonly directory: string; readonly on: (name: string) => void }>()
  /** The target of each directory's link. */
  readonly #real = new Map<string, string>()
  /** The name of each file that was ever written, by path. */
  readonly #names = new Map<string, string>()
  #paths = 0
  #modifiedAt = 0

  constructor(
    root: string,
    clock: Clock,
    readonly setup: Setup,
  ) {
    this.#root = root
    this.#clock = clock
    for (const name of setup.hasSeveralPaths ? ['conf', 'more', 'named'] : ['conf'])
      this.#swapDirectory(path.join(root, name), {})
    this.writeValue(true)
  }

  get enabled(): readonly (readonly [string, Content])[] {
    return [...this.files].filter(([file]) => !file.endsWith('.disabled'))
  }

  readonly watch: typeof watchDirectory = (directory, on) => {
    const watch = { directory, on }
    this.#watches.add(watch)
    return { ready: Promise.resolve(), close: () => Promise.resolve(void this.#watches.delete(watch)) }
  }

  /** The agent merges the files in the alphabetical order of these paths. */
  pathOf(file: string): string {
    const hasOwnDirectory = this.setup.hasSeveralPaths === true && file.includes('/')
    return path.join(this.#root, hasOwnDirectory ? file : `conf/${file.replace('/', '-')}`)
  }

  nameOf(fullPath: string): string {
    return this.#names.get(fullPath) ?? fullPath
  }

  hashOf(file: string, content: Content): string {
    return isUnreadable(content) ? '' : createHash('sha256').update(this.#textOf(file, content)).digest('hex')
  }

  /** Whether `-config-file` names this file. */
  isNamed(file: string): boolean {
    return this.setup.hasSeveralPaths === true && file === namedFile
  }

  /** Whether the agent retains the settings of this file when it goes missing. */
  isSetupFile(file: string): boolean {
    return this.setup.isInitialized === true && setupFiles.some(name => name === file)
  }

  /** Undefined deletes the file. */
  write(file: string, written: Content | undefined, method: Method): void {
    const before = this.files.get(file)
    if (written === undefined && before === undefined) return
    const content = written ?? (this.isNamed(file) ? { ...noContent, ...before, damage: 'missing' } : undefined)
    this.#record(file, content)
    if (method.by === 'directory-link') {
      this.#swapDirectory(path.dirname(this.pathOf(file)), method)
      return
    }
    this.#store(file, content, method)
    this.#notify(this.#realPathOf(file), method)
  }

  rename(file: string, to: string, method: Method): void {
    const content = this.files.get(file)
    if (content === undefined || content.damage === 'missing' || file === to) return
    if (isHcl(file) !== isHcl(to) || this.isNamed(file)) {
      this.write(to, content, method)
      this.write(file, undefined, method)
      return
    }
    fs.renameSync(this.#realPathOf(file), this.#realPathOf(to))
    if (!isUnreadable(content)) this.#stamp(this.#realPathOf(to))
    this.#record(file, undefined)
    this.#record(to, content)
    for (const name of [file, to]) this.#notify(this.#realPathOf(name), method)
  }

  /** Each revision that is not empty has another text. */
  writeRevision({ directory, to, event }: Pick<StepOf<'revision'>, 'directory' | 'to'> & Method): void {
    const link = path.join(this.#root, this.setup.hasSeveralPaths ? directory : 'conf')
    const text = to === 'new' ? `r${++this.#paths}` : ''
    if (to === 'deleted') this.revisions.delete(link)
    else this.revisions.set(link, { text, files: new Map(this.enabled), valueWrites: this.value.writes })
    this.#notify(this.#storeRevision(link), { event })
  }

  /** Gives the referenced file a new text, or deletes it. */
  writeValue(exists: boolean): void {
    this.value.exists = exists
    this.value.writes++
    if (exists) fs.writeFileSync(this.#valuePath, `from-file-${this.value.writes}\n`)
    else fs.rmSync(this.#valuePath, { force: true })
  }

  get #valuePath(): string {
    return path.join(this.#root, 'value')
  }

  #realPathOf(file: string): string {
    const { dir, base } = path.parse(this.pathOf(file))
    return path.join(this.#real.get(dir) ?? dir, base)
  }

  #record(file: string, after: Content | undefined): void {
    const before = this.files.get(file)
    this.#names.set(this.pathOf(file), file)
    if (after === undefined) this.files.delete(file)
    else this.files.set(file, after)
    if (!file.endsWith('.disabled')) this.onChange({ file, before, after })
  }

  #store(file: string, content: Content | undefined, { by }: Method): void {
    const destination = this.#realPathOf(file)
    if (content === undefined || content.damage === 'missing') {
      if (fs.lstatSync(destination, { throwIfNoEntry: false })) fs.unlinkSync(destination)
      return
    }
    if (content.damage === 'dangling-link') {
      this.#link(this.#newPath(), destination)
      return
    }
    const written = by === 'overwrite' ? destination : this.#newPath()
    fs.writeFileSync(written, this.#textOf(file, content))
    this.versions.set(this.hashOf(file, content), content)
    this.#stamp(written)
    if (by === 'link') this.#link(written, destination)
    else if (written !== destination) fs.renameSync(written, destination)
  }

  /** Returns the real path of the file. */
  #storeRevision(link: string): string {
    const file = path.join(this.#real.get(link) ?? link, 'REVISION')
    const revision = this.revisions.get(link)
    if (revision === undefined) fs.rmSync(file, { force: true })
    else {
      fs.writeFileSync(file, revision.text)
      this.#stamp(file)
    }
    return file
  }

  /** Writes all files to a new directory and points the link at it, as Kubernetes does. */
  #swapDirectory(link: string, method: Method): void {
    const real = this.#newPath()
    this.#real.set(link, real)
    fs.mkdirSync(real)
    for (const [file, content] of this.files) {
      if (path.dirname(this.pathOf(file)) !== link) continue
      this.#store(file, content, { by: 'overwrite' })
      this.#record(file, content)
    }
    this.#storeRevision(link)
    this.#link(real, link)
    this.#notify(link, method)
  }

  #link(target: string, link: string): void {
    const temporary = this.#newPath()
    fs.symlinkSync(target, temporary)
    fs.renameSync(temporary, link)
  }

  #newPath(): string {
    return path.join(this.#root, String(++this.#paths))
  }

  /** Real timestamps are coarse, so whether two writes differ in theirs would depend on the machine's speed. */
  #stamp(file: string): void {
    this.#modifiedAt = Math.max(this.#modifiedAt + 1, this.#clock.now())
    fs.utimesSync(file, new Date(this.#modifiedAt), new Date(this.#modifiedAt))
  }

  #notify(changed: string, { event }: Method): void {
    for (const watch of this.#watches)
      if (watch.directory === path.dirname(changed) && event !== 'lost')
        this.#clock.after(event === 'late' ? lateEventMs : 0, () => {
          if (this.#watches.has(watch)) watch.on(path.basename(changed))
        })
  }

  #textOf(file: string, { services, checks, items, settings, damage }: Content): string {
    if (damage === 'empty') return ''
    const json = JSON.stringify({
      ...settings,
      ...writtenItems(items),
      services: services.map(service => writtenService(service)),
      checks: [
        ...checks.map(check => writtenCheck(check)),
        ...(damage === 'unknown-key' ? [{ name: 'typo', ttl: '1s', noets: '' }] : []),
      ],
    }).replaceAll(fileReference, () => `\${file:${this.#valuePath.replaceAll('\\', '/')}}`)
    const text = isHcl(file) ? json.slice(1, -1).replaceAll(/,?"(\w+)":/g, '\n$1 = ') : json
    return damage === 'syntax-error' ? text.slice(0, -1) : text
  }
}

const isHcl = (file: string): boolean => file.includes('.hcl')

import { createHash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import type { watchDirectory } from '../../../src/agent/sources/files/directory-watch.js'
import type { Clock } from '../../../src/lib/async/clock.js'
import { writtenCheck, writtenService, type ServiceSpec, type StandaloneSpec } from './entries.js'
import type { FileStep, StepOf } from './steps.js'

export interface Content {
  readonly services: readonly ServiceSpec[]
  readonly checks: readonly StandaloneSpec[]
  readonly settings?: object
  /** A damaged file gets its entries back when it is saved again. */
  readonly damage?: StepOf<'damage'>['to'] | undefined
}

export interface DiskChange {
  readonly file: string
  readonly before: Content | undefined
  readonly after: Content | undefined
}

type Method = Partial<Pick<FileStep, 'by' | 'event'>>

export const noContent: Content = { services: [], checks: [] }
const lateEventMs = 1700

/** A real config directory behind a symbolic link, and fake notifications of its changes. */
export class Disk {
  readonly conf: string
  /** By name, including disabled files. */
  readonly files = new Map<string, Content>()
  /** Everything that was ever written, by its SHA-256. */
  readonly versions = new Map<string, Content>()
  onChange: (change: DiskChange) => void = () => undefined
  readonly #root: string
  readonly #clock: Clock
  readonly #watches = new Set<{ readonly directory: string; readonly on: (name: string) => void }>()
  #real = ''
  #paths = 0
  #modifiedAt = 0

  constructor(root: string, clock: Clock) {
    this.#root = root
    this.#clock = clock
    this.conf = path.join(root, 'conf')
    this.#swapDirectory({})
  }

  get enabled(): readonly (readonly [string, Content])[] {
    return [...this.files].filter(([file]) => !file.endsWith('.disabled'))
  }

  readonly watch: typeof watchDirectory = (directory, on) => {
    const watch = { directory, on }
    this.#watches.add(watch)
    return { ready: Promise.resolve(), close: () => Promise.resolve(void this.#watches.delete(watch)) }
  }

  /** Undefined deletes the file. */
  write(file: string, content: Content | undefined, method: Method): void {
    if (content === undefined && !this.files.has(file)) return
    this.#record(file, content)
    if (method.by === 'directory-link') {
      this.#swapDirectory(method)
      return
    }
    if (content === undefined) fs.unlinkSync(path.join(this.#real, file))
    else this.#store(file, content, method)
    this.#notify(this.#real, file, method)
  }

  rename(file: string, to: string, method: Method): void {
    const content = this.files.get(file)
    if (content === undefined || file === to) return
    if (isHcl(file) !== isHcl(to)) {
      this.write(to, content, method)
      this.write(file, undefined, method)
      return
    }
    fs.renameSync(path.join(this.#real, file), path.join(this.#real, to))
    if (content.damage !== 'dangling-link') this.#stamp(path.join(this.#real, to))
    this.#record(file, undefined)
    this.#record(to, content)
    for (const name of [file, to]) this.#notify(this.#real, name, method)
  }

  #record(file: string, after: Content | undefined): void {
    const before = this.files.get(file)
    if (after === undefined) this.files.delete(file)
    else this.files.set(file, after)
    if (!file.endsWith('.disabled')) this.onChange({ file, before, after })
  }

  #store(file: string, content: Content, { by }: Method): void {
    const destination = path.join(this.#real, file)
    if (content.damage === 'dangling-link') {
      this.#link(this.#newPath(), destination)
      return
    }
    const written = by === 'overwrite' ? destination : this.#newPath()
    fs.writeFileSync(written, textOf(file, content))
    this.versions.set(hashOf(file, content), content)
    this.#stamp(written)
    if (by === 'link') this.#link(written, destination)
    else if (written !== destination) fs.renameSync(written, destination)
  }

  /** Writes all files to a new directory and points the link at it, as Kubernetes does. */
  #swapDirectory(method: Method): void {
    this.#real = this.#newPath()
    fs.mkdirSync(this.#real)
    for (const [file, content] of this.files) {
      this.#store(file, content, { by: 'overwrite' })
      this.#record(file, content)
    }
    this.#link(this.#real, this.conf)
    this.#notify(this.#root, 'conf', method)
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

  #notify(directory: string, name: string, { event }: Method): void {
    for (const watch of this.#watches)
      if (watch.directory === directory && event !== 'lost')
        this.#clock.after(event === 'late' ? lateEventMs : 0, () => {
          if (this.#watches.has(watch)) watch.on(name)
        })
  }
}

const isHcl = (file: string): boolean => file.includes('.hcl')

export const hashOf = (file: string, content: Content): string =>
  content.damage === 'dangling-link' ? '' : createHash('sha256').update(textOf(file, content)).digest('hex')

function textOf(file: string, { services, checks, settings, damage }: Content): string {
  if (damage === 'empty') return ''
  const json = JSON.stringify({
    ...settings,
    services: services.map(service => writtenService(service)),
    checks: [
      ...checks.map(check => writtenCheck(check)),
      ...(damage === 'unknown-key' ? [{ name: 'typo', ttl: '1s', noets: '' }] : []),
    ],
  })
  const text = isHcl(file) ? json.slice(1, -1).replaceAll(/,?"(\w+)":/g, '\n$1 = ') : json
  return damage === 'syntax-error' ? text.slice(0, -1) : text
}

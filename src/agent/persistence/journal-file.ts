import { existsSync } from 'node:fs'
import { copyFile, writeFile } from 'node:fs/promises'
import { openToAppend, replaceFile, type AppendedFile } from '../../lib/fs/durable-files.js'
import { recorded } from '../../lib/fs/failed-writes.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { tryParseJson } from '../../lib/data/plain-data.js'
import type { RecordedSize } from './recorded-size.js'

/** Lines that could not be parsed when the journal was opened. */
export interface Unreadable {
  readonly lines: number
  /**
   * Whether any line but the last is affected, or the file is shorter than its recorded size. A crash can truncate only
   * the last line.
   */
  readonly damaged: boolean
}

/**
 * An append-only file of JSON values by key. Each line is `["key",value]`, or `["key"]` for a deletion. The file is
 * compacted when most of it is obsolete. The caller schedules writes, and calls to {@link write} must not overlap.
 */
export class JournalFile {
  readonly path: string
  /** These lines are skipped. */
  readonly unreadable: Unreadable
  /** Current JSON by key, including unwritten changes. */
  readonly #live = new Map<string, string>()
  readonly #slack: number
  readonly #recordedSize: RecordedSize | undefined
  #liveBytes = 0
  #fileBytes = 0
  /** Set when the file's content is unknown or its last line is truncated. */
  #rewrite = false
  #needsDamagedCopy: boolean
  #file: AppendedFile | undefined

  /**
   * Loads the file if it exists.
   * @param slack bytes allowed beyond twice the live content before the file is compacted
   * @throws MusterError NOT_A_FILE, or a system error
   */
  constructor(path: string, slack = 1024 * 1024, recordedSize?: RecordedSize) {
    this.path = path
    this.#slack = slack
    this.#recordedSize = recordedSize
    this.unreadable = this.#read()
    this.#needsDamagedCopy = this.unreadable.damaged
  }

  /** All values, parsed. */
  entries(): readonly (readonly [string, unknown])[] {
    return [...this.#live].map(([key, json]) => [key, JSON.parse(json) as unknown] as const)
  }

  /** Whether all keys and values would fit in `maxBytes` with this value set. */
  fits(key: string, json: string, maxBytes: number): boolean {
    const freeBytes = maxBytes - this.#liveBytes
    // Fast path: a UTF-16 code unit takes at most three bytes.
    return (
      3 * (key.length + json.length) <= freeBytes || bytesOf(key, json) - bytesOf(key, this.#live.get(key)) <= freeBytes
    )
  }

  /** Whether the file must be written even if nothing changes. */
  get mustRewrite(): boolean {
    return this.#rewrite
  }

  /** Whether the file is damaged, and no write has replaced it yet. */
  get isDamaged(): boolean {
    return this.#needsDamagedCopy
  }

  /** Where a write saves a damaged file before it replaces the file. */
  get damagedCopy(): string {
    return `${this.path}.damaged`
  }

  /** Sets a value, or deletes the key if `json` is undefined. Returns false if nothing changed. */
  set(key: string, json: string | undefined): boolean {
    const before = this.#live.get(key)
    if (json === before) return false
    this.#liveBytes += bytesOf(key, json) - bytesOf(key, before)
    if (json === undefined) this.#live.delete(key)
    else this.#live.set(key, json)
    return true
  }

  /** Makes the next write replace the whole file. */
  rewriteNext(): void {
    this.#rewrite = true
  }

  /**
   * Writes the current values of these keys and resolves when they are on disk. Rejects with a system error; the next
   * write then replaces the file, since this one may have been partial.
   */
  async write(keys: Iterable<string>): Promise<void> {
    try {
      if (this.#rewrite || this.#fileBytes > 2 * this.#liveBytes + this.#slack) await this.#replace()
      else await this.#append(this.#lines(keys))
    } catch (error) {
      this.#rewrite = true
      throw error
    }
    // An agent that is killed records nothing when it ends. This size still reveals a journal that was emptied.
    if (this.#recordedSize?.bytes === 0) await this.#recordedSize.record(this.#fileBytes)
  }

  async close(): Promise<void> {
    if (this.#file !== undefined && !this.#rewrite) await this.#recordedSize?.record(this.#fileBytes)
    await this.#closeFile()
  }

  async #closeFile(): Promise<void> {
    const file = this.#file
    this.#file = undefined
    await file?.close()
  }

  #lines(keys: Iterable<string>): string {
    let text = ''
    for (const key of keys) {
      const json = this.#live.get(key)
      text += json === undefined ? `[${JSON.stringify(key)}]\n` : `[${JSON.stringify(key)},${json}]\n`
    }
    return text
  }

  #read(): Unreadable {
    const text = readSmallFile(this.path) ?? ''
    const lines = text.split('\n')
    const skipped: number[] = []
    for (const [at, line] of lines.entries()) {
      if (line === '') continue
      const entry = parseLine(line)
      if (entry === undefined) skipped.push(at)
      else this.set(entry[0], entry.length === 1 ? undefined : JSON.stringify(entry[1]))
    }
    this.#fileBytes = Buffer.byteLength(text)
    const wholeLineBytes = this.#fileBytes - Buffer.byteLength(lines.at(-1) ?? '')
    const hasShrunk = wholeLineBytes < (this.#recordedSize?.bytes ?? 0)
    // The last line may be truncated, which would corrupt a line appended to it.
    this.#rewrite = hasShrunk || skipped.length > 0 || (text !== '' && !text.endsWith('\n'))
    return { lines: skipped.length, damaged: hasShrunk || skipped.some(at => at < lines.length - 1) }
  }

  async #append(text: string): Promise<void> {
    this.#file ??= await openToAppend(this.path)
    await this.#file.append(text)
    this.#fileBytes += Buffer.byteLength(text)
  }

  async #replace(): Promise<void> {
    await this.#closeFile()
    // Keep a copy, so that acknowledged data is not lost just because this version cannot read it.
    if (this.#needsDamagedCopy) await recorded(this.path, () => this.#copyDamaged())
    this.#recordedSize?.forget()
    const text = this.#lines(this.#live.keys())
    await replaceFile(this.path, text)
    this.#fileBytes = Buffer.byteLength(text)
    this.#rewrite = false
    this.#needsDamagedCopy = false
  }

  /** A missing file gets an empty copy, because the copy also records the loss. */
  #copyDamaged(): Promise<void> {
    if (existsSync(this.path)) return copyFile(this.path, this.damagedCopy)
    return writeFile(this.damagedCopy, '', { flag: 'a', mode: 0o600 })
  }
}

const bytesOf = (key: string, json: string | undefined): number =>
  json === undefined ? 0 : Buffer.byteLength(key) + Buffer.byteLength(json)

function parseLine(line: string): readonly [string] | readonly [string, unknown] | undefined {
  const value = tryParseJson(line)
  if (!Array.isArray(value) || typeof value[0] !== 'string') return undefined
  return value.length === 1 ? [value[0]] : [value[0], value[1] as unknown]
}

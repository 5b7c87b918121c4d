import { copyFile } from 'node:fs/promises'
import { openToAppend, replaceFile, type AppendedFile } from '../common/durable-files.js'
import { errorCode } from '../common/errors.js'
import { readSmallFile } from '../common/small-files.js'

/** What the file of a journal held when it was opened and could not be read. */
export interface Unreadable {
  readonly lines: number
  /** Whether a line before the last is among them: a kill tears the last one only. */
  readonly damaged: boolean
}

/**
 * The file of a journal: a JSON value by key. Changes are appended as lines, `["key",value]` or `["key"]` for a key
 * that is gone, and the file is written afresh when most of it is outdated. It does not decide when it is written:
 * calls of {@link write} must not overlap.
 */
export class JournalFile {
  readonly path: string
  /** What could not be read; such lines are skipped. */
  readonly unreadable: Unreadable
  /** JSON by key, with the bytes of both: what the file says once all is written. */
  readonly #live = new Map<string, { readonly json: string; readonly bytes: number }>()
  readonly #slack: number
  #liveBytes = 0
  #fileBytes = 0
  /** It is unknown what the file holds, or its last line is cut off: it must be written afresh. */
  #rewrite = false
  #keepDamaged: boolean
  #file: AppendedFile | undefined

  /**
   * Reads the file, if there is one.
   * @param slack bytes that the file may hold beyond twice its live content before it is written afresh
   * @throws MusterError NOT_A_FILE, or the system's error
   */
  constructor(path: string, slack = 1024 * 1024) {
    this.path = path
    this.#slack = slack
    this.unreadable = this.#read()
    this.#keepDamaged = this.unreadable.damaged
  }

  /** All values, parsed. */
  entries(): readonly (readonly [string, unknown])[] {
    return [...this.#live].map(([key, { json }]) => [key, JSON.parse(json) as unknown] as const)
  }

  /** Whether all keys and values would have `maxBytes` at most if this value was among them. */
  fits(key: string, json: string, maxBytes: number): boolean {
    const room = maxBytes - this.#liveBytes
    // A UTF-16 unit takes three bytes at most, so nothing has to be counted far from the limit.
    return 3 * (key.length + json.length) <= room || bytesOf(key, json) - (this.#live.get(key)?.bytes ?? 0) <= room
  }

  /** Whether the file must be written even if nothing changes. */
  get mustRewrite(): boolean {
    return this.#rewrite
  }

  /** Takes a value, or undefined for a key that is gone; false when nothing changes by it. */
  set(key: string, json: string | undefined): boolean {
    const before = this.#live.get(key)
    if (json === before?.json) return false
    this.#liveBytes -= before?.bytes ?? 0
    if (json === undefined) this.#live.delete(key)
    else {
      const bytes = bytesOf(key, json)
      this.#live.set(key, { json, bytes })
      this.#liveBytes += bytes
    }
    return true
  }

  /** The next write writes the whole file. */
  rewriteNext(): void {
    this.#rewrite = true
  }

  /**
   * Writes what these keys are now. Resolves when it is on the disk. Rejects with the system's error; the next write
   * then replaces the file, since it is unknown which part of the lines is in it.
   */
  async write(keys: Iterable<string>): Promise<void> {
    try {
      if (this.#rewrite || this.#fileBytes > 2 * this.#liveBytes + this.#slack) await this.#replace()
      else await this.#append(this.#lines(keys))
    } catch (error) {
      this.#rewrite = true
      throw error
    }
  }

  async close(): Promise<void> {
    const file = this.#file
    this.#file = undefined
    await file?.close()
  }

  #lines(keys: Iterable<string>): string {
    let text = ''
    for (const key of keys) {
      const kept = this.#live.get(key)
      text += kept === undefined ? `[${JSON.stringify(key)}]\n` : `[${JSON.stringify(key)},${kept.json}]\n`
    }
    return text
  }

  #read(): Unreadable {
    const text = readSmallFile(this.path) ?? ''
    const lines = text.split('\n')
    const skipped: number[] = []
    for (const [at, line] of lines.entries()) {
      if (line === '') continue
      const entry = parsedLine(line)
      if (entry === undefined) skipped.push(at)
      else this.set(entry[0], entry.length === 1 ? undefined : JSON.stringify(entry[1]))
    }
    this.#fileBytes = Buffer.byteLength(text)
    // The last line may be cut off: a line appended to it would be unreadable.
    this.#rewrite = skipped.length > 0 || (text !== '' && !text.endsWith('\n'))
    return { lines: skipped.length, damaged: skipped.some(at => at < lines.length - 1) }
  }

  async #append(text: string): Promise<void> {
    this.#file ??= await openToAppend(this.path)
    await this.#file.append(text)
    this.#fileBytes += Buffer.byteLength(text)
  }

  async #replace(): Promise<void> {
    await this.close()
    // What was acknowledged once must not vanish because this version cannot read it.
    if (this.#keepDamaged) await copyIfThere(this.path, `${this.path}.damaged`)
    const text = this.#lines(this.#live.keys())
    await replaceFile(this.path, text)
    this.#fileBytes = Buffer.byteLength(text)
    this.#rewrite = false
    this.#keepDamaged = false
  }
}

const bytesOf = (key: string, json: string): number => Buffer.byteLength(key) + Buffer.byteLength(json)

async function copyIfThere(from: string, to: string): Promise<void> {
  try {
    await copyFile(from, to)
  } catch (error) {
    if (errorCode(error) !== 'ENOENT') throw error
  }
}

function parsedLine(line: string): readonly [string] | readonly [string, unknown] | undefined {
  try {
    const value: unknown = JSON.parse(line)
    if (!Array.isArray(value) || typeof value[0] !== 'string') return undefined
    return value.length === 1 ? [value[0]] : [value[0], value[1] as unknown]
  } catch {
    return undefined
  }
}

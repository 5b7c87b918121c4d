import type { StatsFs } from 'node:fs'
import fs from 'node:fs/promises'
import path from 'node:path'
import type { Clock } from '../lib/async/clock.js'
import { errorCode, MusterError } from '../lib/errors.js'
import { unlessMissing } from '../lib/fs/unless-missing.js'
import { printableLines } from '../lib/text/printable.js'
import { endOfLines, readLinesBackward } from './read-backward.js'
import { fileShare, totalSize, type ChangeStorage, type LineChunk, type LogFile, type Retention } from './storage.js'
import type { TakeTurn } from './search-turns.js'

/** Nothing is written to a disk with less free space than this, or than a tenth of its size if that is less. */
const reservedBytes = 256 * 1024 ** 2
/** An empty file that exists only while the log is complete. */
const closedMarker = 'closed'

type DiskUsage = Pick<StatsFs, 'bsize' | 'blocks' | 'bavail'>

interface GrowingFile extends LogFile {
  size: number
  modifiedAt: number
}

/**
 * Stores the change log as `changes-TIME.jsonl`. Files are only appended to and deleted, never renamed, so a log
 * shipper can follow them. Writes are not flushed to the disk.
 */
export class ChangeFiles implements ChangeStorage {
  /** Earlier files describe another catalog. They are neither listed nor appended to, but expire like the others. */
  firstId = 0
  readonly #directory: string
  readonly #clock: Clock
  readonly #usageOf: (directory: string) => Promise<DiskUsage>
  /** Oldest first. Undefined until the first write, and after one has failed. */
  #files: GrowingFile[] | undefined

  constructor(directory: string, clock: Clock, usageOf = (of: string): Promise<DiskUsage> => fs.statfs(of)) {
    this.#directory = directory
    this.#usageOf = usageOf
    this.#clock = clock
  }

  async open(): ReturnType<ChangeStorage['open']> {
    const wasClosed = await unlessMissing(fs.unlink(path.join(this.#directory, closedMarker)).then(() => true))
    return { wasClosed: wasClosed === true, lastWriteAt: (await this.list()).at(-1)?.modifiedAt }
  }

  async append(lines: readonly string[], retention: Retention): Promise<void> {
    const files = this.#files ?? (await this.#resume())
    this.#files = undefined
    await this.#prune(files, retention)
    if (lines.length > 0) await this.#assertSpace()
    for (let at = 0; at < lines.length;) {
      const file = this.#fileToWrite(files, retention)
      const start = at
      for (let size = file.size; at < lines.length && size < retention.maxBytes * fileShare; at++)
        size += Buffer.byteLength(lines[at] ?? '') + 1
      // JSON leaves some control characters unescaped, and the files are read in terminals.
      const bytes = Buffer.from(`${printableLines(lines.slice(start, at).join('\n'))}\n`)
      file.size += bytes.length
      file.modifiedAt = this.#clock.now()
      await this.#prune(files, retention)
      await fs.appendFile(this.#pathOf(file), bytes, { mode: 0o600 })
    }
    this.#files = files
  }

  async list(): Promise<readonly LogFile[]> {
    return (await this.#listAll()).filter(({ id }) => id >= this.firstId)
  }

  readBackward(file: LogFile, from: number, takeTurn?: TakeTurn): AsyncIterable<LineChunk> {
    return readLinesBackward(this.#pathOf(file), from, file.size, takeTurn)
  }

  async close(): Promise<void> {
    await unlessMissing(fs.writeFile(path.join(this.#directory, closedMarker), '', { mode: 0o600 }))
  }

  #pathOf({ id }: LogFile): string {
    return path.join(this.#directory, `changes-${id}.jsonl`)
  }

  async #listAll(): Promise<GrowingFile[]> {
    const files: GrowingFile[] = []
    for (const name of (await unlessMissing(fs.readdir(this.#directory))) ?? []) {
      const id = /^changes-([1-9]\d{0,14})\.jsonl$/.exec(name)?.[1]
      const stats = id === undefined ? undefined : await unlessMissing(fs.lstat(path.join(this.#directory, name)))
      if (stats?.isFile() === true) files.push({ id: Number(id), size: stats.size, modifiedAt: stats.mtimeMs })
    }
    return files.sort((a, b) => a.id - b.id)
  }

  /** Lists the files, and ends a line that a crash or a failed write has left incomplete. */
  async #resume(): Promise<GrowingFile[]> {
    await fs.mkdir(this.#directory, 0o700).catch((error: unknown) => {
      if (errorCode(error) !== 'EEXIST') throw error
    })
    const files = await this.#listAll()
    const last = files.at(-1)
    if (last !== undefined && (await endOfLines(this, last, 0)) < last.size) {
      await fs.appendFile(this.#pathOf(last), '\n')
      last.size++
    }
    return files
  }

  #fileToWrite(files: GrowingFile[], { maxBytes, maxAge }: Retention): GrowingFile {
    const now = Math.floor(this.#clock.now())
    const last = files.at(-1)
    const isOpen = last !== undefined && last.id >= this.firstId
    if (isOpen && last.size < maxBytes * fileShare && now - last.id < maxAge * fileShare) return last
    const next = { id: Math.max(now, this.firstId, (last?.id ?? 0) + 1), size: 0, modifiedAt: now }
    files.push(next)
    return next
  }

  async #prune(files: GrowingFile[], { maxBytes, maxAge }: Retention): Promise<void> {
    const expiredBefore = this.#clock.now() - maxAge
    for (let oldest = files[0]; oldest !== undefined; oldest = files[0]) {
      if (totalSize(files) <= maxBytes && oldest.modifiedAt >= expiredBefore) return
      await fs.rm(this.#pathOf(oldest), { force: true })
      files.shift()
    }
  }

  async #assertSpace(): Promise<void> {
    const { bsize, blocks, bavail } = await this.#usageOf(this.#directory)
    if (bavail * bsize < Math.min(reservedBytes, (blocks * bsize) / 10))
      throw new MusterError('CHANGES_NO_SPACE', 'the disk is nearly full, and the rest is left to the store')
  }
}

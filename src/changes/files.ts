import { createReadStream, type StatsFs } from 'node:fs'
import fs from 'node:fs/promises'
import path from 'node:path'
import { buffer } from 'node:stream/consumers'
import PQueue from 'p-queue'
import type { Clock } from '../lib/async/clock.js'
import { errorCode, MusterError } from '../lib/errors.js'
import { unlessMissing } from '../lib/fs/unless-missing.js'
import { recorded } from '../lib/fs/failed-writes.js'
import { printableLines } from '../lib/text/printable.js'
import { endOfLines, readLinesBackward } from './read-backward.js'
import {
  fileShare,
  isOwn,
  totalSize,
  type ChangeStorage,
  type LineChunk,
  type LogFile,
  type Retention,
} from './storage.js'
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

/** `changes-TIME.jsonl`, or `NODE_ID-TIME.copy`. */
const fileName = /^(?:changes-([1-9]\d{0,14})\.jsonl|([\da-fA-F-]{36})-([1-9]\d{0,14})\.copy)$/
/** A server in a crash loop stops starting a new file at each start when it has this many. */
const maxFilesAfterCrashes = 100

/**
 * Stores the change log, and copies of other servers' files, within one retention. Files are only appended to and
 * deleted, never renamed, so a log shipper can follow them. Writes are not flushed to the disk.
 */
export class ChangeFiles implements ChangeStorage {
  /** Earlier files describe another catalog. They are neither listed nor appended to, but expire like the others. */
  firstId = 0
  readonly #directory: string
  readonly #clock: Clock
  readonly #usageOf: (directory: string) => Promise<DiskUsage>
  readonly #writes = new PQueue({ concurrency: 1 })
  /** Oldest first. Undefined until the first write, and after one has failed. */
  #files: GrowingFile[] | undefined
  /** The newest file at a crash. It gets no more entries, because its copy may have some that it has lost. */
  #crashedId: number | undefined

  constructor(directory: string, clock: Clock, usageOf = (of: string): Promise<DiskUsage> => fs.statfs(of)) {
    this.#directory = directory
    this.#usageOf = usageOf
    this.#clock = clock
  }

  async open(): ReturnType<ChangeStorage['open']> {
    const wasClosed = await unlessMissing(fs.unlink(path.join(this.#directory, closedMarker)).then(() => true))
    const own = (await this.list()).filter(isOwn)
    if (wasClosed !== true && own.length < maxFilesAfterCrashes) this.#crashedId = own.at(-1)?.id
    return { wasClosed: wasClosed === true, lastWriteAt: own.at(-1)?.modifiedAt }
  }

  append(lines: readonly string[], retention: Retention): Promise<void> {
    return this.#write(async files => {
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
    })
  }

  /** Appends to a copy, and sets its time. Does nothing unless the copy still has the size `copy.size`. */
  appendCopy(copy: LogFile, bytes: Buffer, retention: Retention): Promise<void> {
    return this.#write(async files => {
      const target = this.#pathOf(copy)
      await this.#assertSpace()
      if (((await unlessMissing(fs.stat(target)))?.size ?? 0) !== copy.size) return
      const grown = { ...copy, size: copy.size + bytes.length }
      removeFrom(files, copy)
      files.splice(files.findLastIndex(({ id }) => id <= copy.id) + 1, 0, grown)
      await this.#prune(files, retention)
      if (!files.includes(grown)) return
      await fs.appendFile(target, bytes, { mode: 0o600 })
      await fs.utimes(target, copy.modifiedAt / 1000, copy.modifiedAt / 1000)
    })
  }

  deleteCopy(copy: LogFile): Promise<void> {
    return this.#write(files => this.#delete(files, copy))
  }

  async list(): Promise<readonly LogFile[]> {
    return (await this.#listAll()).filter(file => !isOwn(file) || file.id >= this.firstId)
  }

  readBackward(file: LogFile, from: number, takeTurn?: TakeTurn): AsyncIterable<LineChunk> {
    return readLinesBackward(this.#pathOf(file), from, file.size, takeTurn)
  }

  /** Reads a file from the offset `from` up to its `size`. A file that has been deleted is empty. */
  async readBytes(file: LogFile, from: number): Promise<Buffer> {
    const stream = createReadStream(this.#pathOf(file), { start: from, end: file.size - 1 })
    return (await unlessMissing(buffer(stream))) ?? Buffer.alloc(0)
  }

  async close(): Promise<void> {
    await unlessMissing(fs.writeFile(path.join(this.#directory, closedMarker), '', { mode: 0o600 }))
  }

  #pathOf({ copyOf, id }: LogFile): string {
    const name = copyOf === undefined ? `changes-${id}.jsonl` : `${copyOf}-${id}.copy`
    // The parts of the name may come from another server.
    if (!fileName.test(name)) throw new MusterError('CHANGES_FILE', 'a file of the change log has an invalid name')
    return path.join(this.#directory, name)
  }

  #write(change: (files: GrowingFile[]) => Promise<void>): Promise<void> {
    const write = async (): Promise<void> => {
      const files = this.#files ?? (await this.#resume())
      this.#files = undefined
      await change(files)
      this.#files = files
    }
    return this.#writes.add(() => recorded(this.#directory, write))
  }

  async #listAll(): Promise<GrowingFile[]> {
    const files: GrowingFile[] = []
    for (const name of (await unlessMissing(fs.readdir(this.#directory))) ?? []) {
      const [, ownId, copyOf, id = ownId] = fileName.exec(name) ?? []
      const stats = id === undefined ? undefined : await unlessMissing(fs.lstat(path.join(this.#directory, name)))
      if (stats?.isFile() === true) files.push({ copyOf, id: Number(id), size: stats.size, modifiedAt: stats.mtimeMs })
    }
    // Copying the data directory resets the times, but no file was written after the next one had started.
    const nextIds = new Map<string | undefined, number>()
    for (const file of files.sort((a, b) => b.id - a.id)) {
      file.modifiedAt = Math.min(file.modifiedAt, nextIds.get(file.copyOf) ?? Infinity)
      nextIds.set(file.copyOf, file.id)
    }
    return files.reverse()
  }

  /** Lists the files, and ends a line that a crash or a failed write has left incomplete. */
  async #resume(): Promise<GrowingFile[]> {
    await fs.mkdir(this.#directory, 0o700).catch((error: unknown) => {
      if (errorCode(error) !== 'EEXIST') throw error
    })
    const files = await this.#listAll()
    const last = files.findLast(isOwn)
    if (last !== undefined && (await endOfLines(this, last, 0)) < last.size) {
      await fs.appendFile(this.#pathOf(last), '\n')
      last.size++
    }
    return files
  }

  #fileToWrite(files: GrowingFile[], { maxBytes, maxAge }: Retention): GrowingFile {
    const now = Math.floor(this.#clock.now())
    const last = files.findLast(isOwn)
    const isOpen = last !== undefined && last.id >= this.firstId && last.id !== this.#crashedId
    if (isOpen && last.size < maxBytes * fileShare && now - last.id < maxAge * fileShare) return last
    const next = { id: Math.max(now, this.firstId, (last?.id ?? 0) + 1), size: 0, modifiedAt: now }
    files.push(next)
    return next
  }

  async #prune(files: GrowingFile[], { maxBytes, maxAge }: Retention): Promise<void> {
    const expiredBefore = this.#clock.now() - maxAge
    for (let oldest = oldestOf(files); oldest !== undefined; oldest = oldestOf(files)) {
      if (totalSize(files) <= maxBytes && oldest.modifiedAt >= expiredBefore) return
      await this.#delete(files, oldest)
    }
  }

  async #delete(files: GrowingFile[], file: LogFile): Promise<void> {
    await fs.rm(this.#pathOf(file), { force: true })
    removeFrom(files, file)
  }

  async #assertSpace(): Promise<void> {
    const { bsize, blocks, bavail } = await this.#usageOf(this.#directory)
    if (bavail * bsize < Math.min(reservedBytes, (blocks * bsize) / 10))
      throw new MusterError(
        'CHANGES_NO_SPACE',
        'the disk is nearly full, and the remaining space is reserved for the store',
      )
  }
}

/** The server's own files go in the order of their IDs, even if the clock was set back. */
function oldestOf(files: readonly LogFile[]): LogFile | undefined {
  const firstOwn = files.find(isOwn)
  return files.filter(file => file === firstOwn || !isOwn(file)).sort((a, b) => a.modifiedAt - b.modifiedAt)[0]
}

function removeFrom(files: LogFile[], { copyOf, id }: LogFile): void {
  const at = files.findIndex(file => file.copyOf === copyOf && file.id === id)
  if (at >= 0) files.splice(at, 1)
}

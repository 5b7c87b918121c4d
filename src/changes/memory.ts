import type { ChangeStorage, LineChunk, LogFile } from './storage.js'

/** Lines that a server without a data directory retains. */
const maxLinesInMemory = 10_000

/** The storage of a server in development mode: one file, whose offsets count lines. */
export class MemoryStorage implements ChangeStorage {
  #lines: readonly string[] = []
  #deleted = 0
  readonly #id: number

  /** @param startedAt tells the positions of this run from those of an earlier one */
  constructor(startedAt = 0) {
    this.#id = Math.floor(startedAt)
  }

  open(): ReturnType<ChangeStorage['open']> {
    return Promise.resolve({ wasClosed: true, lastWriteAt: undefined })
  }

  append(lines: readonly string[]): Promise<void> {
    const all = this.#lines.concat(lines)
    this.#lines = all.slice(-maxLinesInMemory)
    this.#deleted += all.length - this.#lines.length
    return Promise.resolve()
  }

  list(): Promise<readonly LogFile[]> {
    return Promise.resolve([{ id: this.#id, size: this.#deleted + this.#lines.length, modifiedAt: Infinity }])
  }

  readBackward({ size }: LogFile, from: number): readonly LineChunk[] {
    const [start, end] = [from, size].map(offset => Math.max(0, offset - this.#deleted))
    return [{ bytes: Buffer.from(this.#lines.slice(start, end).join('\n')), end: size }]
  }

  close(): Promise<void> {
    return Promise.resolve()
  }
}

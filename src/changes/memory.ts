import type { ChangeStorage, LineChunk, LogFile } from './storage.js'

/** Lines that a server without a data directory retains. */
const maxLinesInMemory = 10_000

/** The storage of a server in development mode: one file, whose offsets count lines. */
export class MemoryStorage implements ChangeStorage {
  #lines: readonly string[] = []
  #deleted = 0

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
    return Promise.resolve([{ id: 0, size: this.#deleted + this.#lines.length, modifiedAt: Infinity }])
  }

  readBackward({ size }: LogFile, from: number): readonly LineChunk[] {
    const [start, end] = [from, size].map(offset => Math.max(0, offset - this.#deleted))
    return [{ lines: this.#lines.slice(start, end).reverse(), end: size }]
  }

  close(): Promise<void> {
    return Promise.resolve()
  }
}

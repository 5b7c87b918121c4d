import type { ChangeStorage, Position, Scan } from './storage.js'

/** Lines that a server without a data directory retains. */
const maxLinesInMemory = 10_000

/** The storage of a server in development mode. */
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

  scan({ after }: { readonly after: Position | undefined }, visit: (line: string) => boolean): Promise<Scan> {
    const later = this.#lines.slice(Math.max(0, (after?.offset ?? 0) - this.#deleted))
    for (const line of later.reverse()) if (!visit(line)) break
    return Promise.resolve({ end: { file: 0, offset: this.#deleted + this.#lines.length } })
  }

  close(): Promise<void> {
    return Promise.resolve()
  }
}

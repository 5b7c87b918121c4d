import { writeFile } from 'node:fs/promises'
import { removeFileSync } from '../../lib/fs/durable-files.js'
import { readSmallFile } from '../../lib/fs/small-files.js'

/**
 * A size that a journal is known to have reached, in a file beside it. Without that file, a journal that was emptied or
 * truncated cannot be told from one with few entries, or from one whose last write a crash has interrupted.
 */
export class RecordedSize {
  readonly #file: string
  #bytes: number

  /** @throws MusterError NOT_A_FILE, or a system error */
  constructor(journal: string) {
    this.#file = `${journal}.size`
    this.#bytes = Number(/^(\d{1,15})\n$/.exec(readSmallFile(this.#file) ?? '')?.[1] ?? 0)
  }

  /** 0 if no size is known. */
  get bytes(): number {
    return this.#bytes
  }

  /** Call it once that many bytes are durable. Never rejects: a missing or outdated size only detects less. */
  async record(bytes: number): Promise<void> {
    if (bytes <= this.#bytes) return
    this.#bytes = bytes
    await writeFile(this.#file, `${bytes}\n`, { mode: 0o600 }).catch(() => undefined)
  }

  /**
   * Call it before the journal may shrink.
   * @throws the system error
   */
  forget(): void {
    removeFileSync(this.#file)
    this.#bytes = 0
  }
}

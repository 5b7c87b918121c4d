import type { LogLine } from './types.js'

/** Maximum queued lines per listener; enough for the burst from reloading thousands of files. */
const backlog = 1024

/**
 * Delivers lines to one listener asynchronously and in order, so the listener cannot delay or break the logging code,
 * or recurse. Lines beyond the backlog are dropped, and the listener is told how many.
 */
export class LogListener {
  readonly #on: (line: LogLine) => void
  readonly #lost: (count: number) => LogLine
  #waiting: LogLine[] = []
  #dropped = 0
  #scheduled: NodeJS.Immediate | undefined

  /** `lost` builds the line that reports the number of dropped lines. */
  constructor(on: (line: LogLine) => void, lost: (count: number) => LogLine) {
    this.#on = on
    this.#lost = lost
  }

  push(line: LogLine): void {
    if (this.#waiting.length >= backlog) this.#dropped++
    else this.#waiting.push(line)
    this.#scheduled ??= setImmediate(() => {
      this.#deliver()
    })
  }

  close(): void {
    if (this.#scheduled !== undefined) clearImmediate(this.#scheduled)
    this.#waiting = []
    this.#dropped = 0
  }

  #deliver(): void {
    this.#scheduled = undefined
    const lines = this.#waiting
    if (this.#dropped > 0) lines.push(this.#lost(this.#dropped))
    this.#waiting = []
    this.#dropped = 0
    for (const line of lines) this.#on(line)
  }
}

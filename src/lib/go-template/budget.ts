import { fail } from './errors.js'

/** Steps in one execution. A step takes about 0.1 microseconds. */
const maxSteps = 20_000_000
/** Steps in one action. This bounds the time for which an execution blocks, since it pauses only between actions. */
const maxActionSteps = 2_000_000
/** Size of the output and of any string. */
export const maxStringBytes = 16 * 1024 * 1024
/** Nesting of blocks, template calls and values during an execution. */
const maxDepth = 300

/** Steps between two pauses. */
const sliceSteps = 50_000
/** Also bounds the memory that an execution can hold in strings. */
const bytesPerStep = 8

/** Enforces the limits of one execution. All methods throw TemplateError when a limit is exceeded. */
export class Budget {
  #steps = 0
  #pausedAt = 0
  #depth = 0

  spend(steps: number): void {
    this.#steps += steps
    if (this.#steps > maxSteps) fail(`the template takes more than ${maxSteps} steps`, 'look for nested loops')
    if (this.#steps - this.#pausedAt > maxActionSteps)
      fail(`one action takes more than ${maxActionSteps} steps`, 'split the work among several actions')
  }

  /** Accounts for reading or building a string. Call it before allocating one that may be huge. */
  spendBytes(length: number): void {
    checkSize(length)
    this.spend(Math.floor(length / bytesPerStep))
  }

  /** Whether the execution should pause now. */
  shouldPause(): boolean {
    return this.#steps - this.#pausedAt >= sliceSteps
  }

  paused(): void {
    this.#pausedAt = this.#steps
  }

  enter(): void {
    if (++this.#depth > maxDepth)
      fail(`templates or values are nested more than ${maxDepth} levels deep`, 'look for endless recursion')
  }

  leave(): void {
    this.#depth--
  }

  /** Runs `visit` one level deeper in a value. Values may contain themselves, or the same value many times. */
  nested<Result>(visit: () => Result): Result {
    this.spend(4)
    this.enter()
    const result = visit()
    this.leave()
    return result
  }
}

export function checkSize(length: number): void {
  if (length > maxStringBytes) fail(`the output or a string is larger than ${maxStringBytes / 1024 / 1024} MiB`)
}

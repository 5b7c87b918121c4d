import { errorMessage, MusterError } from '../../lib/errors.js'
import type { Problem } from '../../lib/problem.js'
import { count } from '../../lib/text/count.js'

/** The current failures of the Consul mirror, by part. Names no key, node or service. */
export class MirrorFailures {
  readonly #address: string
  readonly #problems = new Map<string, Problem>()

  constructor(address: string) {
    this.#address = address
  }

  problems(): readonly Problem[] {
    // The parts usually fail for the same reason.
    return [...new Map([...this.#problems.values()].map(problem => [problem.cause, problem])).values()]
  }

  failed(part: string, error: unknown): void {
    const remedy = (error instanceof MusterError ? error.hint : undefined) ?? 'check mirror.address and mirror.token'
    this.#problems.set(part, { code: 'mirror-failing', subject: this.#address, cause: errorMessage(error), remedy })
  }

  succeeded(part: string): void {
    this.#problems.delete(part)
  }

  /** Records how many mirrored entries of a part the token cannot read. */
  hidden(part: string, entries: number): void {
    const cause = `mirror.token cannot read ${count(entries, 'mirrored object')}, which are no longer updated`
    const remedy = 'grant it read access to them, or remove them from Consul; the log names them'
    if (entries === 0) this.#problems.delete(`hidden ${part}`)
    else this.#problems.set(`hidden ${part}`, { code: 'mirror-incomplete', subject: this.#address, cause, remedy })
  }

  clear(): void {
    this.#problems.clear()
  }
}

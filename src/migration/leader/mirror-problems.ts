import { errorMessage, MusterError } from '../../lib/errors.js'
import type { Problem } from '../../lib/problem.js'
import { count } from '../../lib/text/count.js'
import { toleratedLagMs } from '../pacing.js'

/** The current failures of the Consul mirror, by part. Names no key, node or service. */
export class MirrorFailures {
  readonly #address: string
  readonly #problems = new Map<string, Problem>()

  constructor(address: string) {
    this.#address = address
  }

  problems(lagSeconds: number): readonly Problem[] {
    // The parts usually fail for the same reason.
    const problems = [...new Map([...this.#problems.values()].map(problem => [problem.cause, problem])).values()]
    if (lagSeconds * 1000 >= toleratedLagMs)
      problems.push({
        code: 'mirror-behind',
        subject: this.#address,
        cause: `the mirror is ${Math.round(lagSeconds)} s behind, so lookups may return instances that have failed`,
        remedy:
          'check that Consul responds, and the load of both leaders; a first copy of a large catalog takes a while',
      })
    return problems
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

  /** Records how many of Consul's nodes and services muster rejects. */
  invalid(entries: number): void {
    const cause = `the mirror skips ${count(entries, 'registration')} that muster does not accept`
    const remedy = 'correct them in Consul; the log names them with the reasons'
    if (entries === 0) this.#problems.delete('invalid')
    else this.#problems.set('invalid', { code: 'mirror-failing', subject: this.#address, cause, remedy })
  }

  clear(): void {
    this.#problems.clear()
  }
}

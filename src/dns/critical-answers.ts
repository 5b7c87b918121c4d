import type { Clock } from '../lib/async/clock.js'
import { SizedCache } from '../lib/data/sized-cache.js'
import type { CriticalInstances, AnswerSet } from './records/records.js'
import type { DnsQuery } from './wire/query.js'

/** Maximum questions that are tracked. Clients choose the names that a query template matches. */
const maxTracked = { entries: 256, bytes: 32 * 1024 * 1024 }
/** An estimate for an instance with its node and checks. */
const instanceBytes = 1024
/** How long an answer counts as in use after it was last sent, in ms. */
const inUseMs = 60_000

/** An answer that has unhealthy instances because of `dns_config.serve_critical`. */
export interface CriticalAnswer extends CriticalInstances {
  readonly question: string
  /** Whether the settings, the permissions and the catalog entries behind it are unchanged. */
  isCurrent(): boolean
}

const questionOf = ({ type, labels }: DnsQuery): string => `${type} ${labels.join('.').toLowerCase()}`

/** Tracks the critical answers that are in use, for the list of problems. */
export class CriticalAnswers {
  readonly #clock: Pick<Clock, 'monotonic'>
  readonly #epoch: () => number
  readonly #sent = new SizedCache<{ readonly answer: CriticalAnswer; readonly at: number }>(maxTracked)

  /** @param epoch changes with the settings and the DNS token's permissions */
  constructor(clock: Pick<Clock, 'monotonic'>, epoch: () => number) {
    this.#clock = clock
    this.#epoch = epoch
  }

  /** Forgets the previous answer to a question. Returns the new one if it is critical, for {@link onSent}. */
  replace(query: DnsQuery, { critical, units, sources }: AnswerSet): CriticalAnswer | undefined {
    if (this.#sent.size > 0) this.#sent.delete(questionOf(query))
    if (critical === undefined || units.length === 0) return undefined
    const epoch = this.#epoch()
    const indexes = sources.map(topic => topic.index)
    const isCurrent = (): boolean => epoch === this.#epoch() && sources.every(({ index }, at) => index === indexes[at])
    return { ...critical, question: questionOf(query), isCurrent }
  }

  onSent(answer: CriticalAnswer): void {
    this.#sent.set(answer.question, { answer, at: this.#clock.monotonic() }, answer.instances.length * instanceBytes)
  }

  inUse(): readonly CriticalInstances[] {
    for (const [question, { answer, at }] of this.#sent)
      if (this.#clock.monotonic() - at > inUseMs || !answer.isCurrent()) this.#sent.delete(question)
    return [...this.#sent].map(([, { answer }]) => answer)
  }
}

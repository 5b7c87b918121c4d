import type { Clock } from '../../../lib/async/clock.js'
import { errorMessage } from '../../../lib/errors.js'
import type { EtcdAdmin, EtcdMember } from '../../../store/index.js'
import type { Logger } from '../../../lib/telemetry/index.js'

/** Timeouts for removing a learner whose etcd never started, and one that went silent before its promotion. */
const timingMs = { unstarted: 30_000, silent: 60_000 }

export interface LearnersOptions {
  readonly admin: EtcdAdmin
  readonly clock: Clock
  readonly log: Logger
  /** Returns the milliseconds since the last contact with a server, by node ID. */
  readonly msSinceContact: (id: string) => number | undefined
  /** Whether a learner may be promoted yet. */
  readonly canPromote: (id: string) => boolean
}

/**
 * Promotes etcd learners that have caught up, and removes those that never start or go silent. Runs only on the leader.
 * A member's `name` is its server's node ID, or '' until its etcd has started for the first time.
 */
export class Learners {
  readonly #options: LearnersOptions
  readonly #firstSeenAt = new Map<string, number>()

  constructor(options: LearnersOptions) {
    this.#options = options
  }

  async tick(members: readonly EtcdMember[]): Promise<void> {
    const now = this.#options.clock.monotonic()
    const learners = members.filter(({ learner }) => learner)
    for (const id of this.#firstSeenAt.keys())
      if (!learners.some(learner => learner.id === id)) this.#firstSeenAt.delete(id)
    for (const learner of learners) {
      if (!this.#firstSeenAt.has(learner.id)) this.#firstSeenAt.set(learner.id, now)
      const age = now - (this.#firstSeenAt.get(learner.id) ?? now)
      if (this.#isAbandoned(learner, age)) await this.#remove(learner)
      else if (learner.name !== '' && this.#options.canPromote(learner.name)) await this.#promote(learner)
    }
  }

  #isAbandoned({ name }: EtcdMember, age: number): boolean {
    if (name === '') return age > timingMs.unstarted
    return age > timingMs.silent && (this.#options.msSinceContact(name) ?? Infinity) > timingMs.silent
  }

  async #promote({ id, name }: EtcdMember): Promise<void> {
    try {
      await this.#options.admin.promote(id)
      this.#options.log.info('promoted a server to voter', { id: name })
    } catch (error) {
      this.#options.log.debug('cannot promote a server to voter yet', { id: name, reason: errorMessage(error) })
    }
  }

  async #remove({ id, name, peerUrls }: EtcdMember): Promise<void> {
    try {
      await this.#options.admin.remove(id)
      this.#options.log.warn('removed a server from Raft that never finished joining', {
        id: name,
        raft: peerUrls.join(','),
      })
    } catch (error) {
      this.#options.log.debug('failed to remove a server that never finished joining', {
        id: name,
        reason: errorMessage(error),
      })
    }
  }
}

import { errorMessage } from '../../../lib/errors.js'
import type { EtcdMember } from '../../../store/index.js'
import { isUnreachable } from '../../rpc/index.js'
import type { MemberContext } from '../member-context.js'

/**
 * `unstarted`, `silent`: timeouts for removing a learner whose etcd never started, and one that went silent before its
 * promotion. `start`: a learner that works within this time is promoted without waiting for autopilot's next check.
 */
const timingMs = { unstarted: 30_000, silent: 60_000, start: 5000 }

export interface LearnersOptions extends Pick<MemberContext, 'admin' | 'clock' | 'log' | 'recordRaftChange'> {
  /** Returns the milliseconds since the last contact with a server, by node ID. */
  readonly msSinceContact: (id: string) => number | undefined
  /** Fetches a server's Raft status by node ID. It names no leader until that server's etcd serves clients. */
  readonly raftStatus: (id: string) => Promise<{ readonly leader: string }>
  /** Whether autopilot allows the promotion of a learner yet. */
  readonly canPromote: (id: string) => boolean
  /** Why a server may not be in Raft, which can change after its admission. Rejects without a quorum. */
  readonly rejectionOf: (id: string) => Promise<Error | undefined>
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
      if (this.#isAbandoned(learner, age)) await this.#remove(learner, 'it never finished joining')
      else if (learner.name !== '') await this.#promoteOrReject(learner, await this.#isReady(learner, age))
    }
  }

  /** An etcd that does not serve clients yet may still restart, which would cost a cluster of two its quorum. */
  async #isReady({ name }: EtcdMember, age: number): Promise<boolean> {
    const { raftStatus, canPromote } = this.#options
    try {
      return (await raftStatus(name)).leader !== '' && (age < timingMs.start || canPromote(name))
    } catch (error) {
      return isUnreachable(error) && canPromote(name)
    }
  }

  #isAbandoned({ name }: EtcdMember, age: number): boolean {
    if (name === '') return age > timingMs.unstarted
    return age > timingMs.silent && (this.#options.msSinceContact(name) ?? Infinity) > timingMs.silent
  }

  async #promoteOrReject(learner: EtcdMember, isReady: boolean): Promise<void> {
    const { id, name } = learner
    try {
      const rejection = await this.#options.rejectionOf(name)
      if (rejection !== undefined) await this.#remove(learner, rejection.message)
      if (rejection !== undefined || !isReady) return
      await this.#options.admin.promote(id)
      this.#options.recordRaftChange('promoted', name, { reason: 'it has caught up, and is now a voter' })
      this.#options.log.info('promoted a server to voter', { id: name })
    } catch (error) {
      this.#options.log.debug('cannot promote a server to voter yet', { id: name, reason: errorMessage(error) })
    }
  }

  async #remove({ id, name, peerUrls }: EtcdMember, reason: string): Promise<void> {
    try {
      await this.#options.admin.remove(id)
      this.#options.recordRaftChange('removed', name, { reason })
      this.#options.log.warn('removed a server from Raft that never finished joining', {
        id: name,
        raft: peerUrls.join(','),
        reason,
      })
    } catch (error) {
      this.#options.log.debug('failed to remove a server that never finished joining', {
        id: name,
        reason: errorMessage(error),
      })
    }
  }
}

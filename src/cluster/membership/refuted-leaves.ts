import type { Clock } from '../../lib/async/clock.js'
import type { Member } from '../types.js'

/** Milliseconds that Consul agents take to spread the refutation of a forced leave. */
const refutationMs = 500

/**
 * Tracks live client agents that were the target of a force-leave. They do not leave, but tools wait to see the request
 * take effect. As in Consul, the server that received it briefly shows them as leaving.
 */
export class RefutedLeaves {
  readonly #clock: Clock
  /** Expiry time by node ID, in monotonic milliseconds. */
  readonly #expiresAt = new Map<string, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Records a force-leave of a live member. */
  add(id: string): void {
    this.#expiresAt.set(id, this.#clock.monotonic() + refutationMs)
  }

  /** Returns the members with the temporary `leaving` status applied. */
  apply(members: readonly Member[]): readonly Member[] {
    if (this.#expiresAt.size === 0) return members
    const now = this.#clock.monotonic()
    for (const [id, until] of this.#expiresAt) if (until <= now) this.#expiresAt.delete(id)
    return members.map(member =>
      member.status === 'alive' && this.#expiresAt.has(member.id) ? { ...member, status: 'leaving' } : member,
    )
  }
}

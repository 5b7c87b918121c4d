import { errorMessage } from '../../../lib/errors.js'
import type { Autopilot } from '../autopilot/index.js'
import type { PeerSecurityUpdater } from '../encryption/peer-security-updater.js'
import type { Learners } from '../join/learners.js'
import type { MemberContext } from '../member-context.js'
import type { RaftOperator } from './raft-operator.js'

interface RaftLeaderTasksDeps {
  readonly context: MemberContext
  readonly raft: RaftOperator
  readonly autopilot: Autopilot
  readonly learners: Learners
  readonly security: PeerSecurityUpdater
}

/** Runs autopilot, the promotion of learners and the rollout of etcd peer TLS changes, one round at a time. */
export class RaftLeaderTasks {
  readonly #deps: RaftLeaderTasksDeps
  #running = false
  #isPromoting = false

  constructor(deps: RaftLeaderTasksDeps) {
    this.#deps = deps
  }

  async tick(): Promise<void> {
    const { context, autopilot, security } = this.#deps
    const { self, member, isDamaged } = context
    if (!isDamaged(self.id)) void this.#promote()
    if (this.#running) return
    this.#running = true
    try {
      if (member.leader.isSelf && isDamaged(self.id)) return await this.#stepDown()
      await autopilot.tick(member.leadingSince)
      if (member.leader.isSelf) await security.tick()
    } finally {
      this.#running = false
    }
  }

  /** A leader would send its damaged copy to every server that joins or falls behind. */
  async #stepDown(): Promise<void> {
    const { context, raft } = this.#deps
    await raft.transferLeader(undefined).catch((error: unknown) => {
      context.log.debug('failed to give up the leadership; retrying', { error: errorMessage(error) })
    })
  }

  /** Does not wait for autopilot, whose checks take seconds while a server is down. */
  async #promote(): Promise<void> {
    const { member } = this.#deps.context
    if (this.#isPromoting || !member.leader.isSelf) return
    this.#isPromoting = true
    try {
      await this.#deps.learners.tick(member.members)
    } finally {
      this.#isPromoting = false
    }
  }
}

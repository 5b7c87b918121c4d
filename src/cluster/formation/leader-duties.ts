import type { Autopilot } from './autopilot/index.js'
import type { Learners } from './learners.js'
import type { OwnMember } from './own-member.js'
import type { SecureServers } from './secure-servers.js'

/** Runs the leader tasks for Raft, one round at a time. */
export class LeaderDuties {
  readonly #autopilot: Autopilot
  readonly #learners: Learners
  readonly #secure: SecureServers
  #underWay = false

  constructor(autopilot: Autopilot, learners: Learners, secure: SecureServers) {
    this.#autopilot = autopilot
    this.#learners = learners
    this.#secure = secure
  }

  async tend(member: OwnMember): Promise<void> {
    if (this.#underWay) return
    this.#underWay = true
    try {
      await this.#autopilot.tend(member.leadingSince)
      if (member.leader.self) await this.#learners.tend(member.members)
      if (member.leader.self) await this.#secure.tend()
    } finally {
      this.#underWay = false
    }
  }
}

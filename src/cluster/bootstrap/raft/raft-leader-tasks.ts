import type { Autopilot } from '../autopilot/index.js'
import type { Learners } from '../join/learners.js'
import type { LocalEtcdMember } from './local-member.js'
import type { SecureServers } from '../encryption/secure-servers.js'

/** Runs the leader tasks for Raft, one round at a time. */
export class RaftLeaderTasks {
  readonly #autopilot: Autopilot
  readonly #learners: Learners
  readonly #secure: SecureServers
  #running = false

  constructor(autopilot: Autopilot, learners: Learners, secure: SecureServers) {
    this.#autopilot = autopilot
    this.#learners = learners
    this.#secure = secure
  }

  async tend(member: LocalEtcdMember): Promise<void> {
    if (this.#running) return
    this.#running = true
    try {
      await this.#autopilot.tend(member.leadingSince)
      if (member.leader.self) await this.#learners.tend(member.members)
      if (member.leader.self) await this.#secure.tend()
    } finally {
      this.#running = false
    }
  }
}

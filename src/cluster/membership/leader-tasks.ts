import type { Clock, Timer } from '../../lib/async/clock.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { Election } from './election.js'
import type { LeaderTask } from './types.js'

/** Leadership poll interval in milliseconds, which bounds the delay after a leader change. */
const interval = 250

/**
 * Starts the leader tasks when this server becomes the leader, and stops them when it loses leadership. A leader task
 * is background work that one server does for all, such as expiring sessions.
 */
export class LeaderTasks {
  readonly #election: Election
  readonly #tasks: readonly LeaderTask[]
  readonly #ready: () => boolean
  readonly #clock: Clock
  readonly #log: Logger
  #active: { close(): void }[] | undefined
  #timer: Timer | undefined

  constructor(deps: {
    readonly election: Election
    readonly leaderTasks: readonly LeaderTask[]
    readonly ready: () => boolean
    readonly clock: Clock
    readonly log: Logger
  }) {
    this.#election = deps.election
    this.#ready = deps.ready
    this.#tasks = deps.leaderTasks
    this.#clock = deps.clock
    this.#log = deps.log
  }

  get active(): boolean {
    return this.#active !== undefined && this.#election.self
  }

  start(): void {
    this.#poll()
  }

  close(): void {
    this.#timer?.cancel()
    this.#stopTasks()
  }

  #poll(): void {
    if (this.#election.self && this.#active === undefined && this.#ready()) {
      this.#log.info('cluster leadership acquired')
      this.#active = this.#tasks.map(start => start())
    } else if (!this.#election.self && this.#active !== undefined) {
      this.#log.info('cluster leadership lost')
      this.#stopTasks()
    }
    if (this.#active !== undefined && this.#election.isFinal) return
    this.#timer = this.#clock.after(interval, () => {
      this.#poll()
    })
  }

  #stopTasks(): void {
    for (const task of this.#active ?? []) task.close()
    this.#active = undefined
  }
}

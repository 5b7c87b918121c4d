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
  readonly #isCatalogLoaded: () => boolean
  readonly #clock: Clock
  readonly #log: Logger
  #runningTasks: { close(): void }[] | undefined
  #timer: Timer | undefined

  constructor(deps: {
    readonly election: Election
    readonly leaderTasks: readonly LeaderTask[]
    readonly isCatalogLoaded: () => boolean
    readonly clock: Clock
    readonly log: Logger
  }) {
    this.#election = deps.election
    this.#isCatalogLoaded = deps.isCatalogLoaded
    this.#tasks = deps.leaderTasks
    this.#clock = deps.clock
    this.#log = deps.log
  }

  get active(): boolean {
    return this.#runningTasks !== undefined && this.#election.isLeader
  }

  start(): void {
    this.#poll()
  }

  close(): void {
    this.#timer?.cancel()
    this.#stopTasks()
  }

  #poll(): void {
    if (this.#election.isLeader && this.#runningTasks === undefined && this.#isCatalogLoaded()) {
      this.#log.info('cluster leadership acquired')
      this.#runningTasks = this.#tasks.map(start => start())
    } else if (!this.#election.isLeader && this.#runningTasks !== undefined) {
      this.#log.info('cluster leadership lost')
      this.#stopTasks()
    }
    if (this.#runningTasks !== undefined && this.#election.isPermanent) return
    this.#timer = this.#clock.after(interval, () => {
      this.#poll()
    })
  }

  #stopTasks(): void {
    for (const task of this.#runningTasks ?? []) task.close()
    this.#runningTasks = undefined
  }
}

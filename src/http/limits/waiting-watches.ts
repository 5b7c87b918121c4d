import type { Socket } from 'node:net'
import type { Clock } from '../../lib/async/clock.js'
import type { ServedResponse } from '../../lib/http/messages.js'

const windowMs = 1000

/**
 * Tells watches from a flood of blocking queries on the connection of another agent. An agent that moves to this server
 * sends thousands of queries at once, but most of them then wait.
 */
export class WaitingWatches {
  readonly #clock: Clock
  readonly #connections = new WeakMap<Socket, { waiting: number; ended: number; since: number }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether more queries are waiting on the connection than have ended in the current second. */
  areMostWaiting(socket: Socket): boolean {
    const counts = this.#connections.get(socket)
    const now = this.#clock.monotonic()
    if (counts === undefined) return false
    if (now - counts.since >= windowMs) Object.assign(counts, { ended: 0, since: now })
    return counts.waiting > counts.ended
  }

  /** Call it when a blocking query starts. */
  add(socket: Socket, response: ServedResponse): void {
    const counts = this.#connections.get(socket) ?? { waiting: 0, ended: 0, since: this.#clock.monotonic() }
    this.#connections.set(socket, counts)
    counts.waiting++
    response.on('close', () => {
      counts.waiting--
      counts.ended++
    })
  }
}

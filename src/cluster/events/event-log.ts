import type { UserEvent } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { AbortSignalLike } from '../../lib/async/light-signal.js'
import { acceptsEvent } from './filters.js'

/** Delivers each event fired in the datacenter after subscription, once. */
export interface EventFeed {
  subscribe(listener: (event: UserEvent) => void): { close(): void }
}

export interface EventLogDeps {
  readonly feed: EventFeed
  readonly node: () => string
  /** Services that run on this agent. */
  readonly services: () => Iterable<{ readonly id: string; readonly tags: readonly string[] }>
  readonly clock: Clock
  /** Receives internal events, whose names start with `_`. */
  readonly internal?: (event: UserEvent) => void
}

/** Maximum number of events that an agent retains. */
const maxEvents = 256

/**
 * Holds the latest 256 user events (`/v1/event`) whose filters match this agent, in memory. Internal events are passed
 * to `internal` and never listed.
 */
export class EventLog {
  readonly #clock: Clock
  readonly #subscription: { close(): void }
  readonly #listeners = new Set<() => void>()
  #events: readonly UserEvent[] = []

  constructor({ feed, node, services, clock, internal }: EventLogDeps) {
    this.#clock = clock
    this.#subscription = feed.subscribe(event => {
      if (!acceptsEvent(event, node(), services())) return
      if (event.name.startsWith('_')) {
        internal?.(event)
        return
      }
      this.#events = [...this.#events, event].slice(-maxEvents)
      for (const listener of [...this.#listeners]) listener()
    })
  }

  /** Returns the events with this name, or all for '', oldest first. */
  list(name: string): readonly UserEvent[] {
    return name === '' ? this.#events : this.#events.filter(event => event.name === name)
  }

  /**
   * Returns a list's index for blocking queries: the XOR of the two 64-bit halves of its last event's UUID, or 1 if it
   * is empty. The index is not monotonic.
   */
  static index(events: readonly UserEvent[]): bigint {
    const hex = events.at(-1)?.id.replaceAll('-', '') ?? ''
    return /^[0-9a-f]{32}$/i.test(hex) ? BigInt(`0x${hex.slice(0, 16)}`) ^ BigInt(`0x${hex.slice(16)}`) : 1n
  }

  /** Returns the list once its index differs from `index`, `ms` has elapsed or `signal` is aborted. */
  async wait(name: string, index: bigint, ms: number, signal: AbortSignalLike): Promise<readonly UserEvent[]> {
    const deadline = this.#clock.monotonic() + ms
    for (;;) {
      const events = this.list(name)
      const remainingMs = deadline - this.#clock.monotonic()
      if (EventLog.index(events) !== index || remainingMs <= 0 || signal.aborted) return events
      await this.#next(remainingMs, signal)
    }
  }

  close(): void {
    this.#subscription.close()
    for (const listener of [...this.#listeners]) listener()
  }

  #next(ms: number, signal: AbortSignalLike): Promise<void> {
    return new Promise(resolve => {
      const done = (): void => {
        this.#listeners.delete(done)
        timer.cancel()
        signal.removeEventListener('abort', done)
        resolve()
      }
      const timer = this.#clock.after(ms, done)
      signal.addEventListener('abort', done)
      this.#listeners.add(done)
    })
  }
}

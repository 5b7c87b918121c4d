import type { AbortSignalLike } from '../lib/async/light-signal.js'
import { timerDelay } from '../lib/async/clock.js'

/** Blocking queries that wait for a service to change or be removed, by service ID. */
export class ServiceWaits {
  readonly #waiting = new Map<string, Set<(changed: boolean) => void>>()

  /** Resolves to true on the next {@link wake} for this ID, and to false after `ms` or on abort. */
  wait(id: string, ms: number, signal: AbortSignalLike | undefined): Promise<boolean> {
    if (signal?.aborted === true) return Promise.resolve(false)
    return new Promise(resolve => {
      const waiters = this.#waiting.get(id) ?? new Set()
      this.#waiting.set(id, waiters)
      const finish = (changed: boolean): void => {
        clearTimeout(timer)
        signal?.removeEventListener('abort', aborted)
        waiters.delete(finish)
        if (waiters.size === 0 && this.#waiting.get(id) === waiters) this.#waiting.delete(id)
        resolve(changed)
      }
      const aborted = (): void => {
        finish(false)
      }
      const timer = setTimeout(finish, timerDelay(ms), false)
      signal?.addEventListener('abort', aborted, { once: true })
      waiters.add(finish)
    })
  }

  wake(id: string): void {
    const waiters = this.#waiting.get(id)
    if (waiters !== undefined) for (const finish of [...waiters]) finish(true)
  }
}

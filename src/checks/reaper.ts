import type { Clock, Timer } from '../lib/async/clock.js'
import type { CheckStatus } from '../model/catalog/health.js'
import type { CheckDefinition } from './schema/index.js'

/** Scan interval in milliseconds, as in Consul. A service may be deregistered up to this much later than configured. */
const scanIntervalMs = 30_000

interface WatchedCheck {
  readonly serviceId: string
  readonly after: number
  since: number | undefined
}

/**
 * Finds services whose check has been critical for longer than `deregister_critical_service_after`. The timer starts
 * with the first reported critical status (the initial status does not count), and any other status resets it. A
 * service is reported on every scan until its checks are gone, so a failed removal is retried.
 */
export class Reaper {
  readonly #clock: Clock
  readonly #reap: (serviceId: string, checkId: string) => void
  readonly #watched = new Map<string, WatchedCheck>()
  #timer: Timer | undefined

  constructor(clock: Clock, reap: (serviceId: string, checkId: string) => void) {
    this.#clock = clock
    this.#reap = reap
  }

  /** Starts or restarts tracking a check. Ignores node checks and checks without the setting. */
  watch(definition: CheckDefinition): void {
    this.forget(definition.id)
    const { id, serviceId, deregisterCriticalServiceAfter: after } = definition
    if (after === undefined || after <= 0 || serviceId === '') return
    this.#watched.set(id, { serviceId, after, since: undefined })
    this.#schedule()
  }

  forget(id: string): void {
    if (this.#watched.delete(id) && this.#watched.size === 0) this.close()
  }

  observe(id: string, status: CheckStatus): void {
    const watched = this.#watched.get(id)
    if (watched === undefined) return
    if (status !== 'critical') watched.since = undefined
    else watched.since ??= this.#clock.monotonic()
  }

  close(): void {
    this.#watched.clear()
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #schedule(): void {
    this.#timer ??= this.#clock.after(scanIntervalMs, () => {
      this.#timer = undefined
      this.#scan()
      if (this.#watched.size > 0) this.#schedule()
    })
  }

  #scan(): void {
    const now = this.#clock.monotonic()
    for (const [id, watched] of [...this.#watched]) {
      if (this.#watched.get(id) !== watched || watched.since === undefined) continue
      if (now - watched.since > watched.after) this.#reap(watched.serviceId, id)
    }
  }
}

import type { Clock } from '../../lib/async/clock.js'

/** A service without instances, and the node of its last one. */
export interface RemovedService {
  readonly name: string
  readonly node: string
  readonly revision: number
}

const maxRemoved = 2000
const retentionMs = 3_600_000

/** The services that recently lost their last instance. Each server remembers what it has seen itself. */
export class RemovedServices {
  readonly #clock: Clock
  /** By name in lower case, oldest first. */
  readonly #byName = new Map<string, RemovedService & { readonly at: number }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add({ name, node }: Omit<RemovedService, 'revision'>, revision: number): void {
    this.#byName.delete(name.toLowerCase())
    this.#byName.set(name.toLowerCase(), { name, node, revision, at: this.#clock.monotonic() })
    const [oldest = ''] = this.#byName.keys()
    if (this.#byName.size > maxRemoved) this.#byName.delete(oldest)
  }

  list(): readonly RemovedService[] {
    const since = this.#clock.monotonic() - retentionMs
    return [...this.#byName.values()].filter(({ at }) => at > since)
  }
}

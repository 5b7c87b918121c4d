import type { Clock, Timer } from '../../../lib/async/clock.js'

/** A burst ends after this long without another change. This is also the delay for a single new file. */
const quietMs = 4
/** A continuous burst is flushed after this long. */
const maxBurstMs = 100
/** Grace period for a removed file to reappear, since editors and deployment tools delete and rewrite files. */
const removalGraceMs = 100

/** Debounces file events: reports a burst of added, changed and removed files as one change. */
export class ChangeDebouncer {
  readonly #clock: Clock
  readonly #exists: (path: string) => boolean
  readonly #onChange: (changed: ReadonlySet<string>) => void
  #changed = new Set<string>()
  #removed = new Set<string>()
  #since = 0
  #quietTimer: Timer | undefined
  #removalTimer: Timer | undefined

  /** `exists` is called for removed files when their grace period ends. */
  constructor(clock: Clock, exists: (path: string) => boolean, onChange: (changed: ReadonlySet<string>) => void) {
    this.#clock = clock
    this.#exists = exists
    this.#onChange = onChange
  }

  add(path: string): void {
    if (this.#changed.size === 0) this.#since = this.#clock.monotonic()
    this.#changed.add(path)
    this.#quietTimer?.cancel()
    const remainingMs = this.#since + maxBurstMs - this.#clock.monotonic()
    this.#quietTimer = this.#clock.after(Math.max(0, Math.min(quietMs, remainingMs)), () => {
      this.#flush()
    })
  }

  /** Records a removed file. Another change flushes it early, since a rename is both a removal and an addition. */
  remove(path: string): void {
    this.#removed.add(path)
    this.#removalTimer ??= this.#clock.after(removalGraceMs, () => {
      this.#flush()
    })
  }

  close(): void {
    this.#quietTimer?.cancel()
    this.#removalTimer?.cancel()
    this.#changed.clear()
    this.#removed.clear()
  }

  #flush(): void {
    this.#quietTimer?.cancel()
    this.#removalTimer?.cancel()
    this.#quietTimer = this.#removalTimer = undefined
    const changed = this.#changed
    for (const path of this.#removed) if (!this.#exists(path)) changed.add(path)
    this.#changed = new Set()
    this.#removed = new Set()
    if (changed.size > 0) this.#onChange(changed)
  }
}

import type { Clock, Timer } from '../../../lib/async/clock.js'

/** A burst ends after this long without another change. This is also the delay for a single new file. */
const quietMs = 4
/** A continuous burst is flushed after this long. */
const maxBurstMs = 100

/** Debounces file events: reports a burst of added, changed and removed files as one change. */
export class ChangeDebouncer {
  readonly #clock: Clock
  readonly #onChange: (changed: ReadonlySet<string>) => void
  #changed = new Set<string>()
  #since = 0
  #timer: Timer | undefined

  constructor(clock: Clock, onChange: (changed: ReadonlySet<string>) => void) {
    this.#clock = clock
    this.#onChange = onChange
  }

  /** A removal is often the first half of a rename or rewrite, so it does not end a burst early. */
  add(path: string, isRemoval = false): void {
    const isFirst = this.#changed.size === 0
    this.#changed.add(path)
    if (isFirst) this.#since = this.#clock.monotonic()
    else if (isRemoval) return
    const remainingMs = Math.max(0, this.#since + maxBurstMs - this.#clock.monotonic())
    this.#timer?.cancel()
    this.#timer = this.#clock.after(isRemoval ? remainingMs : Math.min(quietMs, remainingMs), () => {
      const changed = this.#changed
      this.#changed = new Set()
      this.#onChange(changed)
    })
  }

  close(): void {
    this.#timer?.cancel()
  }
}

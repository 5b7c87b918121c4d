/** The subset of AbortSignal needed to signal completion once. */
export interface EndSignal {
  readonly aborted: boolean
  /** `listener` is not called if the signal has already aborted. */
  addEventListener(type: 'abort', on: () => void, options?: { readonly once?: boolean }): void
  removeEventListener(type: 'abort', on: () => void): void
}

/**
 * A lightweight {@link AbortSignalLike} for high-volume use. An AbortController takes several microseconds to create
 * and as many to collect.
 */
export class End implements EndSignal {
  aborted = false
  #listeners: (() => void)[] = []

  addEventListener(_type: 'abort', on: () => void): void {
    if (!this.aborted) this.#listeners.push(on)
  }

  removeEventListener(_type: 'abort', on: () => void): void {
    const at = this.#listeners.indexOf(on)
    if (at >= 0) this.#listeners.splice(at, 1)
  }

  /** Aborts the signal and calls each listener once. */
  abort(): void {
    if (this.aborted) return
    this.aborted = true
    for (const on of this.#listeners.splice(0)) on()
  }
}

/** Resolves when the signal aborts, or immediately if it already has. */
export const untilEnded = (signal: EndSignal): Promise<void> =>
  new Promise(resolve => {
    if (signal.aborted) resolve()
    else
      signal.addEventListener(
        'abort',
        () => {
          resolve()
        },
        { once: true },
      )
  })

/** The subset of AbortSignal needed to signal completion once. */
export interface AbortSignalLike {
  readonly aborted: boolean
  /** `listener` is not called if the signal has already aborted. */
  addEventListener(type: 'abort', listener: () => void, options?: { readonly once?: boolean }): void
  removeEventListener(type: 'abort', listener: () => void): void
}

/**
 * A lightweight {@link AbortSignalLike} for high-volume use. An AbortController takes several microseconds to create
 * and as many to collect.
 */
export class LightSignal implements AbortSignalLike {
  aborted = false
  #listeners: (() => void)[] = []

  addEventListener(_type: 'abort', listener: () => void): void {
    if (!this.aborted) this.#listeners.push(listener)
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    const at = this.#listeners.indexOf(listener)
    if (at >= 0) this.#listeners.splice(at, 1)
  }

  /** Aborts the signal and calls each listener once. */
  abort(): void {
    if (this.aborted) return
    this.aborted = true
    for (const listener of this.#listeners.splice(0)) listener()
  }
}

/** Resolves when the signal aborts, or immediately if it already has. */
export const untilAborted = (signal: AbortSignalLike): Promise<void> =>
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

/** A function, since the compiler assumes that `signal.aborted` stays false across an await. */
export const isAborted = (signal: AbortSignalLike): boolean => signal.aborted

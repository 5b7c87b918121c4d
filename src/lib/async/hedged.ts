import type { Clock, Timer } from './clock.js'

/**
 * Resolves to the first result other than undefined, or to undefined if there is none. Starts the next attempt when the
 * latest one has no result, or is still pending after `delay` ms. Slow attempts are not canceled and can still win.
 * Rejects as soon as an attempt does.
 */
export function hedged<Item, Result>(
  items: Iterable<Item>,
  attempt: (item: Item) => Promise<Result | undefined>,
  { clock, delay }: { readonly clock: Clock; readonly delay: number },
): Promise<Result | undefined> {
  const remaining = items[Symbol.iterator]()
  let timer: Timer | undefined
  let latest: Promise<Result | undefined> | undefined
  let pending = 0
  let settled = false
  return new Promise<Result | undefined>((resolve, reject) => {
    const startNext = (): void => {
      if (settled) return
      timer?.cancel()
      const next = remaining.next()
      if (next.done === true) {
        latest = undefined
        if (pending === 0) resolve(undefined)
        return
      }
      const started = (latest = attempt(next.value))
      pending++
      timer = clock.after(delay, startNext)
      started.then(result => {
        pending--
        settled ||= result !== undefined
        if (result !== undefined) resolve(result)
        else if (latest === started || latest === undefined) startNext()
      }, reject)
    }
    startNext()
  }).finally(() => {
    settled = true
    timer?.cancel()
  })
}

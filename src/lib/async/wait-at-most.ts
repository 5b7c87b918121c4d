import type { Clock } from './clock.js'

/** Resolves with the promise's value, or with undefined after `ms`. The work behind the promise goes on. */
export function waitAtMost<Value>(clock: Clock, ms: number, promise: Promise<Value>): Promise<Value | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(ms, () => {
      resolve(undefined)
    })
    promise.then(resolve, reject).finally(() => {
      timer.cancel()
    })
  })
}

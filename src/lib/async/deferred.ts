/** A promise with the functions that settle it, for code that waits for an event elsewhere. */
export interface Deferred<Value> {
  readonly promise: Promise<Value>
  /** Later calls have no effect. */
  readonly resolve: (value: Value | PromiseLike<Value>) => void
  /** Not reported as an unhandled rejection if no caller waits. */
  readonly reject: (error: unknown) => void
}

/** Like `Promise.withResolvers`, which requires Node.js 22. */
export function deferred<Value = void>(): Deferred<Value> {
  let resolve: Deferred<Value>['resolve'] = () => undefined
  let fail: Deferred<Value>['reject'] = () => undefined
  const promise = new Promise<Value>((onValue, onError) => {
    resolve = onValue
    fail = onError
  })
  const reject = (error: unknown): void => {
    promise.catch(() => undefined)
    fail(error)
  }
  return { promise, resolve, reject }
}

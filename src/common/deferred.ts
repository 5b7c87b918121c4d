/** A promise with the functions that settle it, for code that waits for an event elsewhere. */
export interface Deferred<Value> {
  readonly promise: Promise<Value>
  /** Later calls have no effect. */
  readonly resolve: (value: Value | PromiseLike<Value>) => void
}

/** Like `Promise.withResolvers`, which requires Node.js 22. */
export function deferred<Value = void>(): Deferred<Value> {
  let resolve: Deferred<Value>['resolve'] = () => undefined
  const promise = new Promise<Value>(settle => {
    resolve = settle
  })
  return { promise, resolve }
}

const callbacksOf = new WeakMap<AbortSignal, Set<() => void>>()

/**
 * Calls back when the signal aborts, until the returned function is called. Thousands of requests may share a signal,
 * so they share one listener: Node.js warns about more than ten, and searches all of them for each new one.
 */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (!signal) return () => undefined
  const callbacks = callbacksOf.get(signal) ?? new Set()
  if (!callbacksOf.has(signal)) {
    signal.addEventListener('abort', notify, { once: true })
    callbacksOf.set(signal, callbacks)
  }
  callbacks.add(callback)
  return () => {
    if (!callbacks.delete(callback) || callbacks.size > 0) return
    signal.removeEventListener('abort', notify)
    callbacksOf.delete(signal)
  }
}

function notify(this: AbortSignal): void {
  for (const callback of callbacksOf.get(this) ?? []) callback()
}

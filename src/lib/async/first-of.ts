import type { AbortSignalLike } from './light-signal.js'

/** Settles like the first task that settles, and aborts the others. All of them also abort with `parent`. */
export async function firstOf<Value>(
  parent: AbortSignalLike,
  ...tasks: readonly ((signal: AbortSignal) => Promise<Value>)[]
): Promise<Value> {
  const controller = new AbortController()
  const abort = (): void => {
    controller.abort()
  }
  parent.addEventListener('abort', abort)
  if (parent.aborted) abort()
  try {
    return await Promise.race(tasks.map(task => task(controller.signal)))
  } finally {
    parent.removeEventListener('abort', abort)
    abort()
  }
}

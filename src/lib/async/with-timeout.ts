import { timerDelay } from './clock.js'

/**
 * Runs `work` with a signal that aborts with `parent` or after `ms`. If `work` rejects after the timeout and `parent`
 * has not aborted, `timeoutError` replaces the error.
 *
 * Avoids AbortSignal.any with AbortSignal.timeout: in Node.js 20 such a timeout can be garbage collected while it has
 * no listeners, and then never fires.
 */
export async function withTimeout<Value>(
  parent: AbortSignal | undefined,
  ms: number,
  work: (signal: AbortSignal) => Promise<Value>,
  timeoutError?: (cause: unknown) => Error,
): Promise<Value> {
  const controller = new AbortController()
  const abort = (): void => {
    controller.abort()
  }
  const timer = setTimeout(abort, timerDelay(ms))
  parent?.addEventListener('abort', abort)
  if (parent?.aborted === true) abort()
  try {
    return await work(controller.signal)
  } catch (error) {
    const hasTimedOut = controller.signal.aborted && parent?.aborted !== true
    throw hasTimedOut && timeoutError !== undefined ? timeoutError(error) : error
  } finally {
    clearTimeout(timer)
    parent?.removeEventListener('abort', abort)
  }
}

import { closingController } from './closing-controller.js'

/** Runs a background task whose signal aborts on `close`. `run` must not reject, because nothing awaits it. */
export function untilClosed(run: (closed: AbortSignal) => Promise<void>): { close(): void } {
  const closed = closingController()
  void run(closed.signal)
  return {
    close: () => {
      closed.abort()
    },
  }
}

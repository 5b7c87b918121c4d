import type { ServerResponse } from 'node:http'
import { End, type EndSignal } from '../../lib/async/end-signal.js'

/**
 * Notifies running requests when their client disconnects or the server closes. All requests share one listener on the
 * closing signal, because an AbortSignal scans all its listeners whenever one is added.
 */
export class DisconnectSignals {
  readonly #closing: AbortSignal
  readonly #present = new Set<End>()

  /** @param closing aborted when the server closes */
  constructor(closing: AbortSignal) {
    this.#closing = closing
    closing.addEventListener(
      'abort',
      () => {
        for (const end of this.#present) end.abort()
      },
      { once: true },
    )
  }

  /** Returns a lazy getter for the response's signal. The signal never fires once the response is complete. */
  of(response: ServerResponse): () => EndSignal {
    let signal: EndSignal | undefined
    return () => (signal ??= this.#signal(response))
  }

  #signal(response: ServerResponse): EndSignal {
    const end = new End()
    if (this.#closing.aborted || response.destroyed) end.abort()
    this.#present.add(end)
    response.once('close', () => {
      this.#present.delete(end)
      if (!response.writableEnded) end.abort()
    })
    return end
  }
}

import type { ServerResponse } from 'node:http'
import { LightSignal, type AbortSignalLike } from '../../lib/async/light-signal.js'

/**
 * Notifies running requests when their client disconnects or the server closes. All requests share one listener on the
 * closing signal, because an AbortSignal scans all its listeners whenever one is added.
 */
export class DisconnectSignals {
  readonly #closing: AbortSignal
  readonly #active = new Set<{ abort(): void }>()

  /** @param closing aborted when the server closes */
  constructor(closing: AbortSignal) {
    this.#closing = closing
    closing.addEventListener(
      'abort',
      () => {
        for (const end of this.#active) end.abort()
      },
      { once: true },
    )
  }

  /** Returns a lazy getter for the response's signal. The signal never fires once the response is complete. */
  of(response: ServerResponse): () => AbortSignalLike {
    let signal: AbortSignalLike | undefined
    return () => (signal ??= this.#signal(response))
  }

  /** Returns the signal of an in-process request, which `caller` cancels. Call `release` when it is complete. */
  inProcess(caller: AbortSignal): { readonly abortSignal: AbortSignal; readonly release: () => void } {
    const end = new AbortController()
    const abort = (): void => {
      end.abort()
    }
    if (this.#closing.aborted || caller.aborted) abort()
    this.#active.add(end)
    caller.addEventListener('abort', abort)
    return {
      abortSignal: end.signal,
      release: () => {
        this.#active.delete(end)
        caller.removeEventListener('abort', abort)
      },
    }
  }

  #signal(response: ServerResponse): AbortSignalLike {
    const end = new LightSignal()
    if (this.#closing.aborted || response.destroyed) end.abort()
    this.#active.add(end)
    response.once('close', () => {
      this.#active.delete(end)
      if (!response.writableEnded) end.abort()
    })
    return end
  }
}

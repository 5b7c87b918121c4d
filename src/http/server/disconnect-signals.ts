import { LightSignal, type AbortSignalLike } from '../../lib/async/light-signal.js'
import type { ServedResponse } from '../../lib/http/messages.js'
import type { Clock } from '../../lib/async/clock.js'
import { InFlight } from '../../lib/data/in-flight.js'

/** Time that forwarded blocking queries get to finish when this agent shuts down, in milliseconds. */
const shutdownGraceMs = 500

/**
 * Notifies running requests when their client disconnects or the server closes. All requests share one listener on the
 * closing signal, because an AbortSignal scans all its listeners whenever one is added.
 */
export class DisconnectSignals {
  /** The responses that wait for another agent. They are destroyed soon after the server closes. */
  readonly forwarded = new InFlight<ServedResponse>()
  readonly #closing: AbortSignal
  readonly #active = new Set<{ abort(): void }>()

  /** @param closing aborted when the server closes */
  constructor(closing: AbortSignal, clock: Clock) {
    this.#closing = closing
    closing.addEventListener(
      'abort',
      () => {
        for (const end of this.#active) end.abort()
        if (this.forwarded.size > 0)
          clock.after(shutdownGraceMs, () => {
            for (const response of this.forwarded) response.destroy()
          })
      },
      { once: true },
    )
  }

  /** Returns a lazy getter for the response's signal. The signal never fires once the response is complete. */
  of(response: ServedResponse): () => AbortSignalLike {
    let signal: AbortSignalLike | undefined
    return () => (signal ??= this.#signal(response))
  }

  /** Returns the signal of an in-process request, which `caller` cancels. Call `release` when it is complete. */
  inProcess(caller: AbortSignal): { readonly abortSignal: AbortSignalLike; readonly release: () => void } {
    const end = new LightSignal()
    const abort = (): void => {
      end.abort()
    }
    if (this.#closing.aborted || caller.aborted) abort()
    this.#active.add(end)
    caller.addEventListener('abort', abort)
    return {
      abortSignal: end,
      release: () => {
        this.#active.delete(end)
        caller.removeEventListener('abort', abort)
      },
    }
  }

  #signal(response: ServedResponse): AbortSignalLike {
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

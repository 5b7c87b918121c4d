import { errorCode } from '../../lib/errors.js'

/** The result of a poll that was canceled so that its caller repeats it on another server. */
export const moved = Symbol('moved')

interface OpenPoll {
  readonly address: string
  readonly controller: AbortController
}

/**
 * The continuous polls of a client agent. A server notices that an agent has exited when the agent's event poll closes,
 * but only the server that gets the agent's heartbeats can then end its lease early. The poll must therefore move
 * together with the heartbeats.
 */
export class OpenPolls {
  readonly #polls = new Set<OpenPoll>()

  /** Runs a poll to `address` until it ends, `signal` aborts, or `moveTo` names another server. */
  async run(
    address: string,
    signal: AbortSignal | undefined,
    send: (signal: AbortSignal) => Promise<unknown>,
  ): Promise<unknown> {
    const poll = { address, controller: new AbortController() }
    const abort = (): void => {
      poll.controller.abort()
    }
    if (signal?.aborted === true) abort()
    signal?.addEventListener('abort', abort)
    this.#polls.add(poll)
    try {
      return await send(poll.controller.signal)
    } catch (error) {
      if (poll.controller.signal.reason === moved && errorCode(error) === 'CLUSTER_ABORTED') return moved
      throw error
    } finally {
      this.#polls.delete(poll)
      signal?.removeEventListener('abort', abort)
    }
  }

  /**
   * Cancels the polls to all other servers. Call it only after `address` has accepted a heartbeat. Until then, the
   * previous server holds the lease, and would conclude from the closed poll that this agent has exited.
   */
  moveTo(address: string): void {
    for (const poll of this.#polls) if (poll.address !== address) poll.controller.abort(moved)
  }
}

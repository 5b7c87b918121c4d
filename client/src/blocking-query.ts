import type { AgentReply, AgentRequestOptions } from './agent.js'
import { pause, type Background } from './pause.js'

/** Minimum interval between requests, in milliseconds. Some agents respond even though nothing has changed. */
const minIntervalMs = 50

export interface BlockingOptions extends Background {
  /** Maximum wait time, in seconds. */
  readonly wait: number
  readonly query?: Readonly<Record<string, string | undefined>>
}

interface Requester<Body> {
  request(path: string, options: AgentRequestOptions): Promise<AgentReply<Body>>
}

/** Repeats a blocking query. Each response arrives when the result changes or after `wait` seconds. */
export class BlockingQuery<Body> {
  readonly #agent: Requester<Body>
  readonly #path: string
  readonly #options: BlockingOptions
  #index = 0
  #notBefore = 0

  constructor(agent: Requester<Body>, path: string, options: BlockingOptions) {
    this.#agent = agent
    this.#path = path
    this.#options = options
  }

  /**
   * Returns the next result. The first call, and the first after an error, does not block.
   * @throws AgentError
   */
  async next(signal?: AbortSignal): Promise<AgentReply<Body>> {
    await pause(this.#notBefore - performance.now(), signal, this.#options)
    this.#notBefore = performance.now() + minIntervalMs
    const waitIndex = this.#index
    this.#index = 0
    const { query, wait, isBackground } = this.#options
    const reply = await this.#agent.request(this.#path, {
      query: { ...query, index: waitIndex },
      wait,
      isBackground,
      signal,
    })
    // The index can go backward after a restore or if a different agent responds. Reset it, since the old one may never
    // be reached.
    this.#index = reply.index < waitIndex ? 0 : reply.index
    return reply
  }
}

import { AgentError } from './agent-error.js'
import { checkedBundle, fetchWithCa } from './fetch-with-ca.js'

/** How long an agent has for an answer that waits for nothing, in seconds. */
const answerSeconds = 10

/** One request to an agent. */
export interface Question {
  readonly method?: 'GET' | 'PUT' | 'DELETE'
  /** What stands behind the `?`; what is undefined is left out. */
  readonly query?: Readonly<Record<string, string | number | undefined>>
  readonly body?: string | Uint8Array<ArrayBuffer>
  /** How long the agent may hold the answer back while nothing changes, in seconds. */
  readonly wait?: number
  readonly signal?: AbortSignal | undefined
}

/** What an agent answered. */
export interface Answer<Body> {
  /** As the reference of the HTTP API has it; undefined when there is nothing under that name. */
  readonly body: Body | undefined
  /** The state that was answered from; 0 when the agent does not say. */
  readonly index: number
}

/** The HTTP API of one agent. */
export class Agent {
  readonly #address: URL
  readonly #headers: Headers
  readonly #ca: string | undefined

  /** @throws TypeError for an address that is none, or a token that cannot be sent */
  constructor(address: string, token: string | undefined, ca?: string) {
    this.#address = new URL(address)
    if (ca !== undefined && this.#address.protocol !== 'https:')
      throw new TypeError('"ca" requires an https:// address')
    this.#ca = ca === undefined ? undefined : checkedBundle(ca)
    this.#headers = headersWith(token)
  }

  /**
   * Asks for a path below `/v1/`.
   * @throws AgentError when the agent refuses, shows an empty list since the token may not see what is in it, or does
   *   not answer in time; the signal's reason when that was aborted
   */
  async ask<Body>(path: string, question: Question = {}): Promise<Answer<Body>> {
    const { method = 'GET', query = {}, body, wait, signal } = question
    const url = new URL(`/v1/${path}`, this.#address)
    for (const [name, value] of Object.entries(query))
      if (value !== undefined) url.searchParams.set(name, String(value))
    if (wait !== undefined) url.searchParams.set('wait', `${Math.round(wait * 1000)}ms`)
    const what = `${method} ${this.#address.origin}/v1/${path}`
    // Agents answer up to a sixteenth later than they were asked to, so that not all clients come back at once.
    const limit = new TimeLimit(wait === undefined ? answerSeconds : wait * (17 / 16) + 1, signal)
    try {
      // A redirect would take the token elsewhere.
      const init = { method, headers: this.#headers, signal: limit.signal, redirect: 'error' } as const
      const response = await (this.#ca === undefined
        ? fetch(url, body === undefined ? init : { ...init, body })
        : fetchWithCa(url, { ...init, body }, this.#ca))
      const text = await response.text()
      const index = Number(response.headers.get('X-Consul-Index') ?? 0)
      // Any web server answers 404; one that names its index has looked.
      if (response.status === 404 && index > 0) return { body: undefined, index }
      if (!response.ok)
        throw new AgentError(`${what}: ${response.status} ${text.slice(0, 200).trim()}`, { status: response.status })
      const parsed = JSON.parse(text) as Body
      const hidden = Array.isArray(parsed) && parsed.length === 0 ? whyHidden(response.headers) : undefined
      if (hidden !== undefined) throw new AgentError(`${what}: ${hidden}`, { status: 403 })
      return { body: parsed, index }
    } catch (error) {
      signal?.throwIfAborted()
      throw error instanceof AgentError ? error : new AgentError(`${what}: ${reasonOf(error)}`, { cause: error })
    } finally {
      limit.clear()
    }
  }
}

function headersWith(token: string | undefined): Headers {
  try {
    return new Headers(token === undefined ? {} : { 'X-Consul-Token': token })
  } catch {
    // What was thrown has the token in its message.
    throw new TypeError('the token contains characters that are not valid in an HTTP header')
  }
}

/** Why a list is empty that others may see entries in; undefined: there are none. */
const whyHidden = (headers: Headers): string | undefined =>
  headers.get('X-Muster-Hint')
  ?? (headers.get('X-Consul-Results-Filtered-By-ACLs') === 'true' ? 'the results were filtered by ACLs' : undefined)

/**
 * A name as one part of a path.
 * @throws TypeError for one that would lead to another path
 */
export function pathPart(name: string): string {
  if (['', '.', '..'].includes(name)) throw new TypeError(`"${name}" is not a valid name`)
  return encodeURIComponent(name)
}

/** Aborts a request after a time, or with the caller's signal, which outlives many requests: `clear` lets go of it. */
class TimeLimit {
  readonly #controller = new AbortController()
  readonly #timer: NodeJS.Timeout
  readonly #outer: AbortSignal | undefined

  constructor(seconds: number, outer: AbortSignal | undefined) {
    this.#timer = setTimeout(() => {
      this.#controller.abort(new Error(`no response within ${seconds.toFixed(1)} s`))
    }, seconds * 1000)
    this.#outer = outer
    outer?.addEventListener('abort', this.#stop)
    if (outer?.aborted === true) this.#stop()
  }

  get signal(): AbortSignal {
    return this.#controller.signal
  }

  clear(): void {
    clearTimeout(this.#timer)
    this.#outer?.removeEventListener('abort', this.#stop)
  }

  readonly #stop = (): void => {
    this.#controller.abort(this.#outer?.reason)
  }
}

/** Node.js says only "fetch failed", and why in the cause. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  return error.cause instanceof Error ? reasonOf(error.cause) : error.message || error.name
}

import { parseAddress, type AgentAddress } from './address.js'
import { AgentError } from './agent-error.js'
import { checkedBundle, fetchWith, type Transport } from './fetch-with.js'

/** Timeout for non-blocking requests, in seconds. */
const timeoutSeconds = 10

/** Options for one HTTP request. */
export interface AgentRequestOptions {
  readonly method?: 'GET' | 'PUT' | 'DELETE'
  /** Query parameters. Undefined values are omitted. */
  readonly query?: Readonly<Record<string, string | number | undefined>>
  readonly body?: string | Uint8Array<ArrayBuffer>
  /** Maximum wait time of a blocking query, in seconds. */
  readonly wait?: number
  readonly signal?: AbortSignal | undefined
}

export interface AgentReply<Body> {
  /** The parsed body. Undefined if the resource does not exist or has no body. */
  readonly body: Body | undefined
  /** The `X-Consul-Index` header, or 0 if it is missing. */
  readonly index: number
  /** Set if the body is old data, which the agent serves while it cannot reach a leader. */
  readonly staleReason: AgentError | undefined
}

/** The HTTP API of one agent. */
export class Agent {
  readonly #address: AgentAddress
  readonly #headers: Headers
  readonly #transport: Transport | undefined

  /** @throws TypeError if the address is invalid or the token is not a valid header value */
  constructor(address: string, token: string | undefined, ca?: string) {
    this.#address = parseAddress(address)
    const { url, socketPath } = this.#address
    if (ca !== undefined && url.protocol !== 'https:') throw new TypeError('"ca" requires an https:// address')
    // The global `fetch` rejects such a URL, and quotes the password in its error.
    if (ca === undefined && url.username + url.password !== '')
      throw new TypeError('the agent address must not contain a user name or password')
    if (ca !== undefined) this.#transport = { ca: checkedBundle(ca) }
    else if (socketPath !== undefined) this.#transport = { socketPath }
    this.#headers = headersWith(token)
  }

  /**
   * Sends a request to a path under `/v1/`.
   * @throws AgentError if the agent rejects the request, times out, or returns an empty list because of ACLs; the
   * signal's reason if it is aborted
   */
  async request<Body>(path: string, options: AgentRequestOptions = {}): Promise<AgentReply<Body>> {
    const { method = 'GET', query = {}, body, wait, signal } = options
    const url = new URL(`/v1/${path}`, this.#address.url)
    for (const [name, value] of Object.entries(query))
      if (value !== undefined) url.searchParams.set(name, String(value))
    if (wait !== undefined) url.searchParams.set('wait', `${Math.round(wait * 1000)}ms`)
    const label = `${method} ${this.#address.label}/v1/${path}`
    // Agents add up to 1/16 of the wait time as jitter.
    const limit = new TimeLimit(wait === undefined ? timeoutSeconds : wait * (17 / 16) + 1, signal)
    try {
      // Following a redirect would leak the token. With 'error', Node.js 20 ignores the signal while it reads the body,
      // once a garbage collection has run.
      const init = { method, headers: this.#headers, signal: limit.signal, redirect: 'manual' } as const
      const response = await (this.#transport === undefined
        ? fetch(url, body === undefined ? init : { ...init, body })
        : fetchWith(url, { ...init, body }, this.#transport))
      const text = await response.text()
      const index = Number(response.headers.get('X-Consul-Index') ?? 0)
      // Any web server can return 404. Only one with an index means that the resource does not exist.
      const isMissing = response.status === 404 && index > 0
      if (!response.ok && !isMissing) throw rejection(label, response, text)
      const hasNoBody = isMissing || (text === '' && method === 'PUT' && path.startsWith('agent/'))
      const parsed = hasNoBody ? undefined : (JSON.parse(text) as Body)
      // An empty list of keys has the status 404.
      const isEmptyList = isMissing ? 'recurse' in query : Array.isArray(parsed) && parsed.length === 0
      const hidden = isEmptyList ? whyHidden(response.headers) : undefined
      if (hidden !== undefined) throw new AgentError(`${label}: ${hidden}`, { status: 403 })
      return { body: parsed, index, staleReason: whyStale(label, response) }
    } catch (error) {
      signal?.throwIfAborted()
      if (error instanceof AgentError) throw error
      throw new AgentError(`${label}: ${reasonOf(error)}${portHint(this.#address)}`, { cause: error })
    } finally {
      limit.clear()
    }
  }
}

function rejection(label: string, { status, headers }: Response, text: string): AgentError {
  const hint = headers.get('X-Muster-Hint')
  return new AgentError(`${label}: ${status} ${text.slice(0, 200).trim()}${hint === null ? '' : ` (${hint})`}`, {
    status,
  })
}

const portHint = ({ url, socketPath }: AgentAddress): string =>
  url.port === '' && socketPath === undefined
    ? ' (the default port is 80, or 443 with https://; agents listen on 8500 by default)'
    : ''

function headersWith(token: string | undefined): Headers {
  try {
    return new Headers(token === undefined ? {} : { 'X-Consul-Token': token })
  } catch {
    // The original error message contains the token.
    throw new TypeError('the token contains characters that are not valid in an HTTP header')
  }
}

/**
 * Neither header is enough: a blocking health query never reports a known leader, and a healthy Consul follower reports
 * an age.
 */
function whyStale(label: string, { headers, status }: Response): AgentError | undefined {
  const isStale = headers.get('X-Consul-KnownLeader') === 'false' && Number(headers.get('X-Consul-LastContact')) > 0
  return isStale
    ? new AgentError(`${label}: the agent cannot reach a leader, and serves old data`, { status })
    : undefined
}

/** Returns the reason if ACLs filtered an empty list, or undefined if it is really empty. */
const whyHidden = (headers: Headers): string | undefined =>
  headers.get('X-Muster-Hint')
  ?? (headers.get('X-Consul-Results-Filtered-By-ACLs') === 'true' ? 'the results were filtered by ACLs' : undefined)

/**
 * Encodes a name as one path segment.
 * @throws TypeError if the name would resolve to a different path
 */
export function pathPart(name: string): string {
  if (['', '.', '..'].includes(name)) throw new TypeError(`"${name}" is not a valid name`)
  return encodeURIComponent(name)
}

/**
 * Aborts a request on timeout or when the caller's signal aborts. That signal outlives many requests, so `clear`
 * removes the listener.
 */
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

/** Node.js reports only "fetch failed" and puts the reason in `cause`. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  // A host with several addresses, such as localhost, fails once for each.
  if (error instanceof AggregateError) return error.errors.map(reasonOf).join(', ')
  return error.cause instanceof Error ? reasonOf(error.cause) : error.message || error.name
}

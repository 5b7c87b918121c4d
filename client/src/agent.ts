import { createHash } from 'node:crypto'
import { validateHeaderValue, type IncomingHttpHeaders } from 'node:http'
import { parseAddress, type AgentAddress } from './address.js'
import { AgentError, reasonOf } from './agent-error.js'
import { onAbort } from './on-abort.js'
import type { Background } from './pause.js'
import { enqueue } from './request-queue.js'
import { checkedBundle, send, type HttpResponse } from './transport.js'

/** Timeout for non-blocking requests, in seconds. */
const timeoutSeconds = 10

/** Options for one HTTP request. */
export interface AgentRequestOptions extends Background {
  readonly method?: 'GET' | 'PUT' | 'DELETE'
  /** Query parameters. Undefined values are omitted. */
  readonly query?: Readonly<Record<string, string | number | undefined>>
  readonly body?: string | Uint8Array
  /** Whether the agent may receive the request twice. Defaults to true only for GET. */
  readonly isRepeatable?: boolean
  /**
   * Limits the concurrency of the requests with this name. Requests that can stall for different reasons need different
   * queues. Heartbeats, renewals and watches have none.
   */
  readonly queue?: string
  /** Maximum wait time of a blocking query, in seconds. */
  readonly wait?: number
  readonly signal?: AbortSignal | undefined
}

export interface AgentReply<Body> {
  /** The parsed body. Undefined if the resource does not exist or has no body. */
  readonly body: Body | undefined
  /** The `X-Consul-Index` header, or 0 if it is missing. */
  readonly index: number
  readonly headers: IncomingHttpHeaders
  /** Set if the body is old data, which the agent serves while it cannot reach a leader. */
  readonly staleReason: AgentError | undefined
}

/** The HTTP API of one agent. */
export class Agent {
  /** Equal for agents with the same address, token and CA, which therefore return the same responses. */
  readonly identity: string
  readonly #address: AgentAddress
  readonly #headers: Record<string, string>
  readonly #ca: string | undefined

  /** @throws TypeError if the address is invalid or the token is not a valid header value */
  constructor(address: string, token: string | undefined, ca?: string) {
    this.#address = parseAddress(address)
    const { url } = this.#address
    if (ca !== undefined && url.protocol !== 'https:') throw new TypeError('"ca" requires an https:// address')
    if (ca === undefined && url.username + url.password !== '')
      throw new TypeError('the agent address must not contain a user name or password')
    this.#ca = ca === undefined ? undefined : checkedBundle(ca)
    this.#headers = headersWith(token)
    this.identity = createHash('sha256')
      .update(JSON.stringify([this.label, token, ca]))
      .digest('hex')
  }

  /** The address, for messages. */
  get label(): string {
    return this.#address.label
  }

  /**
   * Sends a request to a path under `/v1/`.
   * @throws AgentError if the agent rejects the request, times out, or returns an empty list because of ACLs; the
   * signal's reason if it is aborted
   */
  async request<Body>(path: string, options: AgentRequestOptions = {}): Promise<AgentReply<Body>> {
    const { method = 'GET', queue, signal } = options
    const label = `${method} ${this.#address.label}/v1/${path}`
    if (signal?.aborted === true) signal.throwIfAborted()
    const startedAt = performance.now()
    try {
      const response = await (queue === undefined
        ? this.#send(path, options, () => performance.now() - startedAt)
        : enqueue(`${this.#address.label} ${queue}`, signal, elapsedMs => this.#send(path, options, elapsedMs)))
      const mayBeEmpty = method === 'PUT' && path.startsWith('agent/')
      return toReply(label, response, { mayBeEmpty, isKeyList: options.query?.recurse !== undefined })
    } catch (error) {
      signal?.throwIfAborted()
      if (error instanceof AgentError) throw error
      throw new AgentError(`${label}: ${reasonOf(error)}${portHint(this.#address)}`, { cause: error })
    }
  }

  /** @param elapsedMs returns how much of the timeout has passed */
  async #send(path: string, options: AgentRequestOptions, elapsedMs: () => number): Promise<HttpResponse> {
    const { method = 'GET', query = {}, body, wait, isBackground, isRepeatable = method === 'GET' } = options
    const url = new URL(`/v1/${path}`, this.#address.url)
    for (const [name, value] of Object.entries(query))
      if (value !== undefined) url.searchParams.set(name, String(value))
    if (wait !== undefined) url.searchParams.set('wait', `${Math.round(wait * 1000)}ms`)
    // Agents add up to 1/16 of the wait time as jitter.
    const seconds = wait === undefined ? timeoutSeconds : wait * (17 / 16) + 1
    const { socketPath } = this.#address
    return withTimeout(seconds, elapsedMs, options.signal, signal =>
      send(url, { method, headers: this.#headers, body, signal, isRepeatable, isBackground, ca: this.#ca, socketPath }),
    )
  }
}

function toReply<Body>(
  label: string,
  response: HttpResponse,
  { mayBeEmpty, isKeyList }: { readonly mayBeEmpty: boolean; readonly isKeyList: boolean },
): AgentReply<Body> {
  const { status, headers, text } = response
  const index = Number(headers['x-consul-index'] ?? 0)
  // Any web server can return 404. Only one with an index means that the resource does not exist.
  const isMissing = status === 404 && index > 0
  if (status >= 300 && !isMissing) throw rejection(label, response)
  const body = isMissing || (text === '' && mayBeEmpty) ? undefined : (JSON.parse(text) as Body)
  // An empty list of keys has the status 404.
  const isEmptyList = isMissing ? isKeyList : Array.isArray(body) && body.length === 0
  const hidden = isEmptyList ? whyHidden(headers) : undefined
  if (hidden !== undefined) throw new AgentError(`${label}: ${hidden}`, { status: 403 })
  return { body, index, headers, staleReason: whyStale(label, response) }
}

function rejection(label: string, { status, headers, text }: HttpResponse): AgentError {
  const hint = headers['x-muster-hint']?.toString()
  return new AgentError(`${label}: ${status} ${text.slice(0, 200).trim()}${hint === undefined ? '' : ` (${hint})`}`, {
    status,
  })
}

const portHint = ({ url, socketPath }: AgentAddress): string =>
  url.port === '' && socketPath === undefined
    ? ' (the default port is 80, or 443 with https://; agents listen on 8500 by default)'
    : ''

function headersWith(token: string | undefined): Record<string, string> {
  try {
    if (token === undefined) return {}
    const value = token.trim()
    validateHeaderValue('X-Consul-Token', value)
    return { 'X-Consul-Token': value }
  } catch {
    throw new TypeError('the token contains characters that are not valid in an HTTP header')
  }
}

/**
 * Neither header is enough: a blocking health query never reports a known leader, and a healthy Consul follower reports
 * an age.
 */
function whyStale(label: string, { headers, status }: HttpResponse): AgentError | undefined {
  const isStale = headers['x-consul-knownleader'] === 'false' && Number(headers['x-consul-lastcontact']) > 0
  return isStale
    ? new AgentError(`${label}: the agent cannot reach a leader, and serves old data`, { status })
    : undefined
}

/** Returns the reason if ACLs filtered an empty list, or undefined if it is really empty. */
const whyHidden = (headers: IncomingHttpHeaders): string | undefined =>
  headers['x-muster-hint']?.toString()
  ?? (headers['x-consul-results-filtered-by-acls'] === 'true' ? 'the results were filtered by ACLs' : undefined)

/**
 * Encodes a name as one path segment.
 * @throws TypeError if the name would resolve to a different path
 */
export function pathPart(name: unknown): string {
  const text = String(name)
  const isLost = typeof name !== 'string' && /^(?:undefined|null|NaN|\[object \w+\])$/.test(text)
  if (isLost || ['', '.', '..'].includes(text)) throw new TypeError(`"${text}" is not a valid name`)
  return encodeURIComponent(text)
}

/** Aborts a request on timeout or when the caller's signal aborts. */
async function withTimeout(
  seconds: number,
  elapsedMs: () => number,
  outer: AbortSignal | undefined,
  request: (signal: AbortSignal) => Promise<HttpResponse>,
): Promise<HttpResponse> {
  const controller = new AbortController()
  const abort = (): void => {
    controller.abort(new Error(`no response within ${seconds.toFixed(1)} s`))
  }
  let timer: NodeJS.Timeout | undefined
  const check = (): void => {
    const remainingMs = seconds * 1000 - elapsedMs()
    if (remainingMs <= 0 || outer?.aborted === true) abort()
    // The request's own socket decides whether the process may exit.
    else timer = setTimeout(check, Math.ceil(remainingMs)).unref()
  }
  check()
  controller.signal.throwIfAborted()
  const stopListening = onAbort(outer, abort)
  try {
    return await request(controller.signal)
  } catch (error) {
    controller.signal.throwIfAborted()
    throw error
  } finally {
    clearTimeout(timer)
    stopListening()
  }
}

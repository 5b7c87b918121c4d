// Turns the arguments of `client.fetch` into a request that can be sent to any instance.
import { validateHeaderValue } from 'node:http'
import { isPlainObject, optionsProblem, serviceProblem, signalProblem } from '../arguments.js'

export interface FetchOptions {
  readonly method?: string | undefined
  readonly headers?: RequestInit['headers'] | undefined
  /** A `Blob`, a stream or an async iterable is sent as it is read. Any other body is held in memory. */
  readonly body?: RequestInit['body'] | undefined
  /** Cancels the request, and the reading of the response. */
  readonly signal?: AbortSignal | null | undefined
  /** For `https://`, the name that the instance's certificate must have. Defaults to the name of the service. */
  readonly servername?: string | undefined
}

export interface ServiceRequest {
  /** Its host is the name of the service. */
  readonly url: URL
  readonly method: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array | Blob | ReadableStream<Uint8Array> | undefined
  readonly signal: AbortSignal | undefined
  readonly servername: string
  /** Whether the request may be sent again after an instance may have received it. */
  readonly isRepeatable: boolean
}

/** RFC 9110, section 9.2.2. */
const idempotentMethods = ['GET', 'HEAD', 'OPTIONS', 'PUT', 'DELETE']
/** Options of the global `fetch`, each with the value that describes what this client does anyway. */
const impliedOptions: Readonly<Record<string, string>> = { redirect: 'manual', duplex: 'half' }

/** @throws TypeError if an argument is invalid */
export async function serviceRequest(input: string | URL, options: FetchOptions): Promise<ServiceRequest> {
  const url = serviceUrl(input)
  validateOptions(url, options)
  const method = (options.method ?? 'GET').toUpperCase()
  const { body: given = null, servername = url.hostname } = options
  // `Request` validates the method, and encodes the body.
  const request = new Request(url, { method, headers: validHeaders(options.headers), body: given, duplex: 'half' })
  const body = await bodyOf(given, request)
  return {
    url,
    method,
    headers: headersOf(url, request.headers, body),
    body,
    signal: options.signal ?? undefined,
    servername,
    isRepeatable: idempotentMethods.includes(method) && !isStream(given),
  }
}

/** The errors do not quote the URL, which may contain a secret. */
function serviceUrl(input: string | URL): URL {
  const url = URL.canParse(String(input)) ? new URL(input) : undefined
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:')
    throw new TypeError('fetch requires a URL whose host is the name of a service, such as "http://users/42"')
  if (url.port !== '') throw new TypeError('the URL of a service must not have a port; each instance has its own')
  if (url.username + url.password !== '')
    throw new TypeError('the URL of a service must not contain a user name or password; use the header "authorization"')
  const problem = serviceProblem('fetch', url.hostname, {})
  if (problem !== undefined) throw new TypeError(problem)
  return url
}

function validateOptions(url: URL, options: FetchOptions): void {
  const known = ['method', 'headers', 'body', 'signal', 'servername']
  const problem = optionsProblem('fetch', withoutImplied(options), known) ?? signalProblem(options.signal)
  if (problem !== undefined) throw new TypeError(problem)
  const { body, servername } = options
  if ((isPlainObject(body) || Array.isArray(body)) && !isStream(body))
    throw new TypeError('"body" cannot be an object or an array; use JSON.stringify')
  if (servername === undefined) return
  if (url.protocol !== 'https:') throw new TypeError('"servername" requires an https:// URL')
  // With an empty name, Node.js would verify the instance's address instead.
  if (typeof servername !== 'string' || servername === '') throw new TypeError('"servername" must be a host name')
}

function withoutImplied(options: unknown): unknown {
  if (!isPlainObject(options)) return options instanceof Request ? null : options
  const entries = Object.entries(options)
  return Object.fromEntries(entries.filter(([key, value]) => value !== undefined && value !== impliedOptions[key]))
}

/** The errors of `Headers` quote the value, which may be a secret. Node.js allows fewer characters than `Headers`. */
function validHeaders(given: FetchOptions['headers']): Headers {
  try {
    const headers = new Headers(given)
    for (const [name, value] of headers) validateHeaderValue(name, value)
    return headers
  } catch {
    throw new TypeError('the name or value of a header is invalid')
  }
}

async function bodyOf(given: FetchOptions['body'], request: Request): Promise<ServiceRequest['body']> {
  if (request.body === null) return undefined
  if (given instanceof Blob) return given
  return isStream(given) ? request.body : Buffer.from(await request.arrayBuffer())
}

const isStream = (body: unknown): boolean => Symbol.asyncIterator in Object(body)

function headersOf(url: URL, given: Headers, body: ServiceRequest['body']): Record<string, string> {
  const headers = new Headers(given)
  if (!headers.has('host')) headers.set('host', url.host)
  // A part of a compressed body cannot be decompressed.
  if (!headers.has('accept-encoding') && !headers.has('range')) headers.set('accept-encoding', 'gzip, br')
  // Headers that were copied from another request may describe another body.
  headers.delete('transfer-encoding')
  if (body === undefined) headers.delete('content-length')
  else if (body instanceof Blob) headers.set('content-length', String(body.size))
  else if (!(body instanceof ReadableStream)) headers.set('content-length', String(body.byteLength))
  else if (!headers.has('content-length')) headers.set('transfer-encoding', 'chunked')
  return Object.fromEntries(headers)
}

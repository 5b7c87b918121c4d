import { credentials } from './session.js'
import { texts } from './texts.js'

/** The agent specifies how many path segments above the UI the API is, since a proxy may serve both under a prefix. */
const root = new URL('../'.repeat(Number(document.documentElement.dataset.depth ?? '1')), document.baseURI)

export const urlOf = (path: string): string => new URL(path.slice(1), root).href

/** The status of ACL endpoints when ACLs are disabled. */
export const aclsDisabled = 401

/** A request that was rejected or failed to send. `hint` comes from the agent. */
export class ApiError extends Error {
  readonly status: number
  readonly hint: string

  constructor(message: string, status: number, hint: string) {
    super(message)
    this.status = status
    this.hint = hint
  }
}

export const apiErrorOf = (error: unknown): ApiError =>
  error instanceof ApiError ? error : new ApiError(String(error), 0, '')

interface RequestOptions {
  /** Overrides the current token. */
  readonly secret?: string
  readonly signal?: AbortSignal | undefined
}

/**
 * Calls the API. Sends a string body as is and anything else as JSON.
 * @throws ApiError
 */
export async function request(
  method: string,
  path: string,
  body?: unknown,
  { secret, signal }: RequestOptions = {},
): Promise<Response> {
  let response: Response
  try {
    response = await fetch(urlOf(path), {
      method,
      headers: credentials(secret),
      signal: signal ?? null,
      ...(body !== undefined && { body: typeof body === 'string' ? body : JSON.stringify(body) }),
    })
  } catch {
    throw new ApiError(texts.lost.title, 0, texts.lost.hint)
  }
  if (response.ok) return response
  const message = (await response.text()).trim()
  throw new ApiError(message || response.statusText, response.status, response.headers.get('X-Muster-Hint') ?? '')
}

/**
 * GETs a path and parses the JSON response.
 * @throws ApiError
 */
export const read = async <Data>(path: string, signal?: AbortSignal): Promise<Data> =>
  (await (await request('GET', path, undefined, { signal })).json()) as Data

/** Appends query parameters, omitting those that are '' or undefined. */
export function withQuery(path: string, query: Readonly<Record<string, string | undefined>>): string {
  const present = Object.entries(query).filter((entry): entry is [string, string] => (entry[1] ?? '') !== '')
  const text = new URLSearchParams(present).toString()
  return text === '' ? path : `${path}${path.includes('?') ? '&' : '?'}${text}`
}

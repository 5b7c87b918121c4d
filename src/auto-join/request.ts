import { withTimeout } from '../lib/async/with-timeout.js'
import { fieldsOf, tryParseObject, type Fields } from '../lib/data/plain-data.js'
import { dialRequest, responseTo } from '../lib/http/dial-request.js'
import { bareHost, portOf } from '../lib/http/http-url.js'
import { networkReason } from '../lib/net/dial-error.js'
import { systemCas } from '../lib/tls/index.js'
import { readAtMost } from '../lib/data/read-at-most.js'

const timeoutMs = 10_000
const maxResponseBytes = 16 * 1024 * 1024
const maxPages = 100

interface LookupRequest {
  readonly method?: string
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string
  /** Replaces the system's CAs. */
  readonly ca?: string
  readonly signal: AbortSignal
}

/** Returns the body of a 200 response. Uses no proxy and follows no redirect, since requests carry credentials. */
export const requestText = (url: URL, { body, ca, signal: parent, ...options }: LookupRequest): Promise<string> =>
  withTimeout(parent, timeoutMs, async signal => {
    try {
      const tls = url.protocol === 'https:' ? { ca: ca ?? [...systemCas()] } : undefined
      const target = { host: bareHost(url), port: portOf({ url }), tls, timeoutMs }
      const sent = dialRequest(target, { ...options, path: url.pathname + url.search, signal })
      const response = await responseTo(sent, body)
      const tooLarge = (): Error => new Error(`the response exceeds ${maxResponseBytes} bytes`)
      const text = (await readAtMost(response, maxResponseBytes, tooLarge)).toString()
      if (response.statusCode !== 200) throw new Error(`status ${response.statusCode ?? 0}${reasonIn(text)}`)
      return text
    } catch (cause) {
      const reason = signal.aborted ? `no response within ${timeoutMs / 1000} s` : networkReason(cause)
      throw new Error(`${url.origin}${url.pathname}: ${reason}`, { cause })
    }
  })

export async function requestJson(url: URL, request: LookupRequest): Promise<Fields> {
  const value = tryParseObject(await requestText(url, request))
  if (value === undefined) throw new Error(`${url.origin}${url.pathname}: the response is not a JSON object`)
  return value
}

/** The message of an error response, without the request ID that would make each failure a new one in the log. */
function reasonIn(body: string): string {
  const { error, message = fieldsOf(error).message } = tryParseObject(body) ?? {}
  const reason = message ?? /<Message>([^<]*)/.exec(body)?.[1]
  return typeof reason === 'string' ? `: ${reason}` : ''
}

/** Collects the addresses of all pages. The token of the first page is ''. */
export async function allPages(
  page: (token: string) => Promise<{ readonly addresses: readonly unknown[]; readonly next: unknown }>,
): Promise<readonly string[]> {
  let found: readonly unknown[] = []
  for (let count = 0, token = ''; count < maxPages; count++) {
    const { addresses, next } = await page(token)
    found = found.concat(addresses)
    if (typeof next !== 'string' || next === '')
      return found.filter((address): address is string => typeof address === 'string' && address !== '')
    token = next
  }
  throw new Error(`the result has more than ${maxPages} pages`)
}

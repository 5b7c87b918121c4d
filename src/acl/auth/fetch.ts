import { STATUS_CODES } from 'node:http'
import { seconds } from '../../lib/time/duration.js'
import { errorMessage } from '../../lib/errors.js'
import { limitedSignal } from '../../lib/async/limited-signal.js'
import { trustAnchors } from '../../lib/text/pem-certificates.js'
import { providerError } from './errors.js'

export interface ProviderRequest {
  readonly url: string
  /** Trusted CA certificates in PEM; '' uses the system trust store. */
  readonly caCert: string
  /** JSON body; absent for a GET. */
  readonly body?: unknown
  /** Bearer token, if the provider requires authentication. */
  readonly bearer?: string
}

/** A response with any status. */
export interface ProviderResponse {
  readonly status: number
  /** `404 Not Found` */
  readonly statusLine: string
  readonly text: string
}

/**
 * Sends an HTTP or HTTPS request.
 * @throws MusterError ACL_LOGIN_UNANSWERED on a connection failure, timeout or oversized response
 */
export type ProviderFetch = (providerRequest: ProviderRequest, closing: AbortSignal) => Promise<ProviderResponse>

/** Total request timeout. A client is waiting for its login meanwhile. */
const timeout = seconds(10)
/** Maximum response size. Real providers' key sets are tens of kilobytes. */
const maxReplyBytes = 1024 * 1024

/** Uses a new connection for each request, since logins are rare and certificates may have changed. */
export const providerFetch: ProviderFetch = async ({ url, caCert, body, bearer }, closing) => {
  const { Agent, connector, request } = await import('../../lib/http/http-client.js')
  const agent = new Agent({ connect: connector(caCert === '' ? {} : { ca: trustAnchors(caCert) }) })
  const limit = limitedSignal(closing, timeout)
  try {
    const response = await request(url, {
      method: body === undefined ? 'GET' : 'POST',
      headers: {
        accept: 'application/json',
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...(bearer !== undefined && { authorization: `Bearer ${bearer}` }),
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
      dispatcher: agent,
      signal: limit.signal,
    })
    const status = response.statusCode
    const statusLine = `${status} ${STATUS_CODES[status] ?? ''}`.trimEnd()
    return { status, statusLine, text: await readText(response.body) }
  } catch (error) {
    if (limit.signal.aborted && !closing.aborted) throw providerError(`no answer within ${timeout / 1000} s`, error)
    throw providerError(errorMessage(error), error)
  } finally {
    limit.release()
    await agent.destroy()
  }
}

async function readText(body: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of body) {
    size += chunk.length
    if (size > maxReplyBytes) throw providerError(`the response is larger than ${maxReplyBytes} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString('utf8')
}

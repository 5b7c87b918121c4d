import { STATUS_CODES } from 'node:http'
import { seconds } from '../../lib/time/duration.js'
import { errorMessage } from '../../lib/errors.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { trustAnchors } from '../../lib/text/pem-certificates.js'
import { requestUrl } from '../../lib/http/request-url.js'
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
  const request = {
    method: body === undefined ? 'GET' : 'POST',
    headers: {
      accept: 'application/json',
      ...(body !== undefined && { 'content-type': 'application/json' }),
      ...(bearer !== undefined && { authorization: `Bearer ${bearer}` }),
    },
    body: body === undefined ? undefined : JSON.stringify(body),
    tls: caCert === '' ? {} : { ca: trustAnchors(caCert) },
    maxBytes: maxReplyBytes,
  }
  try {
    const { status, body: received } = await withTimeout(
      closing,
      timeout,
      signal => requestUrl(url, { ...request, signal }),
      cause => new Error(`no answer within ${timeout / 1000} s`, { cause }),
    )
    return { status, statusLine: `${status} ${STATUS_CODES[status] ?? ''}`.trimEnd(), text: received.toString() }
  } catch (error) {
    throw providerError(errorMessage(error), error)
  }
}

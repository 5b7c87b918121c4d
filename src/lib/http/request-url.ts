import { isIP } from 'node:net'
import { readAtMost } from '../data/read-at-most.js'
import { errorCode } from '../errors.js'
import { type DialTls, dial } from '../net/dial.js'
import { systemTrust } from '../net/certificates/system-cas.js'
import { bareHost, portOf } from './http-url.js'
import { type HostPort, hostPort } from '../net/host-port.js'
import { dialRequest, responseTo } from './dial-request.js'
import { mapValues } from '../data/map-values.js'

interface UrlRequest {
  readonly method: string
  /** The names are lowercase. */
  readonly headers: Readonly<Record<string, string | string[]>>
  readonly body?: string | undefined
  /** Applies to https URLs. Without `ca`, the system's CAs are trusted. */
  readonly tls: DialTls
  /** Maximum size of the response body. */
  readonly maxBytes: number
  /** Carries the deadline, usually from `withTimeout`. */
  readonly signal: AbortSignal
  readonly maxHeaderSize?: number
}

interface UrlResponse {
  readonly status: number
  /** A header that is repeated is a list. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly body: Buffer
}

const connectTimeoutMs = 10_000
/** The idle time of a connection before TCP probes its peer. */
const keepAliveMs = 60_000

/** Sends one request on a new connection, and resolves to the response with any status. Follows no redirect. */
export async function requestUrl(
  address: string | URL,
  { body, tls, maxBytes, ...options }: UrlRequest,
): Promise<UrlResponse> {
  const url = new URL(address)
  if (!/^https?:$/.test(url.protocol))
    throw new Error('Invalid URL protocol: the URL must start with `http:` or `https:`.')
  // With a string, Node would encode the headers as UTF-8 a second time.
  const content = body === undefined ? undefined : Buffer.from(body)
  // Node would omit the length for a GET with a body. A request must not have both a length and a transfer encoding.
  const { 'transfer-encoding': _encoding, ...given } = options.headers
  const headers = { host: url.host, ...given, ...(content && { 'content-length': content.length }) }
  const secure = url.protocol === 'https:' ? tlsOptions(tls, String(headers.host)) : undefined
  const target = { host: bareHost(url), port: portOf({ url }), tls: secure, timeoutMs: connectTimeoutMs }
  const sent = dialRequest(target, { ...options, headers, path: url.pathname + url.search }, dialInTime(target))
  try {
    const response = await responseTo(sent, content)
    return {
      status: response.statusCode ?? 0,
      headers: mapValues(response.headersDistinct, values => (values?.length === 1 ? values[0] : values)),
      body: await readAtMost(response, maxBytes).catch((cause: unknown) => {
        // Node's message is only "aborted".
        if (errorCode(cause) !== 'ECONNRESET') throw cause
        throw Object.assign(new Error('the connection closed before the response ended', { cause }), {
          code: 'ECONNRESET',
        })
      }),
    }
  } catch (error) {
    options.signal.throwIfAborted()
    throw error
  } finally {
    sent.destroy()
  }
}

/** A name in the Host header is also the one to expect in the certificate. */
function tlsOptions(tls: DialTls, hostHeader: string): DialTls {
  const name = hostHeader.replace(/:\d*$/, '')
  return {
    serverName: name.startsWith('[') || isIP(name) !== 0 ? '' : name,
    ALPNProtocols: ['http/1.1'],
    ...tls,
    ...(tls.ca === undefined && { secureContext: systemTrust() }),
  }
}

const dialInTime =
  ({ host, port }: HostPort): typeof dial =>
  (target, done) => {
    const timer = setTimeout(() => {
      close()
      const message = `no connection to ${hostPort(host, port)} within ${connectTimeoutMs} ms`
      done(Object.assign(new Error(message), { code: 'ETIMEDOUT' }))
    }, connectTimeoutMs).unref()
    const close = dial(target, outcome => {
      clearTimeout(timer)
      done(outcome instanceof Error ? outcome : outcome.setKeepAlive(true, keepAliveMs))
    })
    return () => {
      clearTimeout(timer)
      close()
    }
  }

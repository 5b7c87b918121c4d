import type { ClientRequest, IncomingMessage } from 'node:http'
import { urlToHttpOptions } from 'node:url'
import { errorCode, errorMessage } from '../../../lib/errors.js'
import { dialRequest } from '../../../lib/http/dial-request.js'
import { decodeHeader, encodeHeader } from '../../../lib/http/header-text.js'
import { portOf } from '../../../lib/http/http-url.js'
import { proxyRequest } from '../../../lib/http/proxy-request.js'
import {
  afterRedirect,
  errorWithoutHost,
  maxRedirects,
  redactUrl,
  target,
  type Hop,
} from '../../../lib/http/redirect.js'
import { withDeadline } from '../../../lib/async/with-deadline.js'
import { dialError, networkReason, plainServerReason } from '../../../lib/net/dial-error.js'
import { containerHeaderBytes } from '../../container-limits.js'
import { checkTls } from '../../check-tls.js'
import type { CheckResult, PolledKind, RunContext } from '../../types.js'
import { acceptsStatus, findMismatch } from './compare-response.js'
import { ResponseBody } from './response-body.js'
import { critical, timeoutText } from '../../results.js'

type Options = Parameters<PolledKind<'http'>['run']>[0]

/** Maximum size of response headers in bytes, as in Go's client. */
const maxHeaderSize = 10 << 20

interface StatusLine {
  readonly code: number
  readonly phrase: string
  readonly headers?: IncomingMessage['headersDistinct']
}

/**
 * Requests a URL: 2xx is passing, 429 warning, any other status critical. The timeout covers redirects, headers and
 * body. Unless `expect` has more than `status`, the status code alone decides the result; a truncated, malformed or
 * slow body is reported as far as it was read.
 */
export const http: PolledKind<'http'> = {
  type: 'http',
  async run(options, context) {
    const prefix = `HTTP ${options.method} ${redactUrl(options.url)}:`
    const probe = new HttpProbe(options, context)
    const started = performance.now()
    const outcome = await withDeadline<ProbeOutcome>(context.signal, options.timeout, done => probe.start(done))
    const { responseStatus } = probe
    if (responseStatus !== undefined) {
      const { status, note } = evaluate(options, context, responseStatus, probe.body, performance.now() - started)
      return {
        status,
        output: `${prefix} ${responseStatus.code} ${responseStatus.phrase}${note} Output: ${probe.body.tail()}`,
      }
    }
    if (outcome === 'timeout' || outcome === 'aborted')
      return critical(`${prefix} timed out after ${timeoutText(options)} waiting for the response`)
    return critical(`${prefix} ${outcome.message ?? 'no answer'}`)
  },
}

/** `message` gives the reason if there was no response. */
interface ProbeOutcome {
  readonly message?: string
}

/** Returns the status of a response, and a note about the expectations for the output. */
function evaluate(
  { expect }: Options,
  { isContainerCheck = false, secrets }: RunContext,
  { code, headers = {} }: StatusLine,
  body: ResponseBody,
  latency: number,
): { readonly status: CheckResult['status']; readonly note: string } {
  const status = expect?.status === undefined ? statusOf(code) : 'passing'
  if (expect === undefined || status !== 'passing') return { status, note: '' }
  const response = { code, headers, body: body.start(), defect: body.defect, latency }
  // Expressions are cached by this object, and grow with what they search. A copy is freed after the run.
  const mismatch = findMismatch(isContainerCheck ? { ...expect } : expect, response, secrets)
  const keys = Object.keys(expect).join(', ').replace('maxLatency', 'max_latency')
  return mismatch === undefined
    ? { status, note: keys && `, as expected (${keys}).` }
    : { status: 'critical', note: `, ${mismatch}.` }
}

function statusOf(code: number): CheckResult['status'] {
  if (code >= 200 && code <= 299) return 'passing'
  return code === 429 ? 'warning' : 'critical'
}

/** One run: sends the request, follows redirects and collects the body of the final response. */
class HttpProbe {
  readonly #options: Options
  readonly #context: RunContext
  readonly body: ResponseBody
  responseStatus: StatusLine | undefined
  #current: ClientRequest | undefined
  #response: IncomingMessage | undefined

  constructor(options: Options, context: RunContext) {
    this.#options = options
    this.#context = context
    this.body = new ResponseBody(options.expect ?? {}, context)
  }

  /** Calls `done` when the body ends or the request fails. Returns a function that cancels the run. */
  start(done: (outcome: ProbeOutcome) => void): () => void {
    // Node throws on invalid URLs, header names and header values.
    const attempt = (run: () => void): void => {
      try {
        run()
      } catch (error) {
        done({ message: errorMessage(error) })
      }
    }
    const send = (hop: Hop, redirectsLeft: number): void => {
      const request = (this.#current = open(hop, this.#options, this.#context))
      // A request that was replaced by a redirect may still emit an error.
      request.on('error', error => {
        // A reset or garbage may follow a complete response before its body has been read for the expectations.
        const isComplete = this.#options.expect !== undefined && this.#response?.complete === true
        if (request === this.#current && !isComplete) done(this.#onRequestError(hop, error))
      })
      request.on('response', response => {
        attempt(() => {
          const code = response.statusCode ?? 0
          const isFinal = this.#options.disableRedirects || acceptsStatus(this.#options.expect?.status ?? [], code)
          const next = isFinal ? undefined : afterRedirect(hop, code, response.headers.location)
          if (next === undefined) {
            this.#collect(response, done)
            return
          }
          this.#current = undefined
          request.destroy()
          if (redirectsLeft === 0) done({ message: `stopped after ${maxRedirects} redirects` })
          else send(next, redirectsLeft - 1)
        })
      })
      // With a string, Node would encode the headers as UTF-8 a second time.
      request.end(hop.body === '' ? undefined : Buffer.from(hop.body))
    }
    attempt(() => {
      send(firstHop(this.#options), maxRedirects)
    })
    return () => {
      this.#current?.destroy()
      this.body.close()
    }
  }

  #collect(response: IncomingMessage, done: (outcome: ProbeOutcome) => void): void {
    const { expect = {} } = this.#options
    this.#response = response
    this.responseStatus = {
      code: response.statusCode ?? 0,
      phrase: decodeHeader(response.statusMessage ?? ''),
      ...(expect.headers !== undefined && { headers: response.headersDistinct }),
    }
    this.body.read(response, () => {
      done({})
    })
  }

  /**
   * Handles a broken connection or a response that even the lenient parser rejects. In that case only the status line
   * is used.
   */
  #onRequestError(hop: Hop, error: Error): ProbeOutcome {
    if (errorCode(error) === 'HPE_HEADER_OVERFLOW')
      return { message: `the response headers are larger than ${headerLimit(this.#context)} bytes` }
    this.responseStatus ??= parseStatusLine(error)
    this.body.markInterrupted()
    return { message: errorWithoutHost(this.#options.url, error) ?? requestError(hop, error) }
  }
}

/** Extracts the status line from the raw packet that Node attaches to a parse error. */
function parseStatusLine(error: Error): StatusLine | undefined {
  if (!('rawPacket' in error) || !Buffer.isBuffer(error.rawPacket)) return undefined
  const [, code, phrase = ''] =
    /^HTTP\/1\.[01] ([1-5]\d\d)(?: ([^\r\n]*))?\r?\n/.exec(error.rawPacket.toString('latin1', 0, 1024)) ?? []
  return code === undefined ? undefined : { code: Number(code), phrase }
}

const headerLimit = ({ isContainerCheck = false }: RunContext): number =>
  isContainerCheck ? containerHeaderBytes : maxHeaderSize

/**
 * Each run has a new connection: keep-alive would hide a server that no longer accepts connections, and a resumed TLS
 * session a certificate that is no longer valid.
 */
function open(hop: Hop, options: Options, run: RunContext): ClientRequest {
  const { url, host } = hop.url
  const { path, auth } = urlToHttpOptions(url)
  const tls = url.protocol === 'https:' ? checkTls(options, run.tls) : undefined
  const destination = { host, port: portOf(hop.url), tls, timeoutMs: options.timeout }
  const request = {
    path: path ?? '/',
    method: hop.method,
    headers: { host: url.host, ...hop.headers },
    ...(auth !== undefined && auth !== null ? { auth } : {}),
    // Be as lenient as Go's client: accept bare line feeds, Content-Length with chunked encoding, and control
    // characters.
    insecureHTTPParser: true,
    maxHeaderSize: headerLimit(run),
  }
  // A container is on this machine, and must not borrow the agent's access to the proxy.
  const proxy = run.isContainerCheck === true ? undefined : run.proxies?.proxyFor(hop.url)
  if (proxy === undefined) return dialRequest(destination, request)
  // The TLS options of a check describe its target, and must not expose the proxy's credentials.
  return proxyRequest(proxy, () => ({ secureContext: run.tls.context() }), destination, request)
}

function requestError(hop: Hop, error: Error): string {
  const { syscall } = error as NodeJS.ErrnoException
  const plainServer = plainServerReason(error)
  if (plainServer !== undefined) return `${plainServer}; use http:// instead of https://`
  if (syscall !== 'connect' && syscall !== 'getaddrinfo') return networkReason(error)
  return dialError('tcp', `${hop.url.url.hostname}:${portOf(hop.url)}`, error)
}

/** Builds the initial request of a check. Throws if the URL is invalid. */
function firstHop(options: Options): Hop {
  const headers: Record<string, string | string[]> = {
    'user-agent': 'Consul Health Check',
    'accept': 'text/plain, text/*, */*',
    'connection': 'close',
  }
  for (const [name, texts] of Object.entries(options.header)) {
    const key = name.toLowerCase()
    const values = texts.map(encodeHeader)
    const first = values[0]
    if (first !== undefined) headers[key] = values.length === 1 || key === 'host' ? first : values
  }
  // Node would omit it for a GET with a body.
  if (options.body !== '') headers['content-length'] = String(Buffer.byteLength(options.body))
  return { url: target(options.url), method: options.method, headers, body: options.body }
}

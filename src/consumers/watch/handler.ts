import { formatDuration, milliseconds } from '../../lib/time/duration.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { encodeHeader } from '../../lib/http/header-text.js'
import { readHttpUrl } from '../../lib/http/http-url.js'
import { jsonText } from '../../lib/json/write.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { runProcess } from '../../lib/process/process.js'
import { noSecrets, type SecretMask } from '../../lib/text/secret-values.js'
import { afterRedirect, errorWithoutHost, maxRedirects, redactUrl, target, type Hop } from '../../lib/http/redirect.js'
import { requestUrl } from '../../lib/http/request-url.js'
import type { WatchHandler } from './types.js'

/** Bytes of handler output retained for the log. */
const maxOutputBytes = 4096
/** Maximum size of an HTTP handler's response, which is only logged. */
const maxResponseBytes = 16 * 1024 * 1024
/** After this many milliseconds, the handler's whole process group is killed. */
const scriptTimeoutMs = 3_600_000

/**
 * Runs a watch handler with the data as JSON and resolves to the last 4 KiB of its output.
 * @throws MusterError WATCH_HANDLER if it cannot run, exits with a non-zero code or returns a non-2xx status
 */
export async function runHandler(
  handler: WatchHandler,
  data: unknown,
  index: string,
  signal: AbortSignal,
  secrets = noSecrets,
): Promise<string> {
  const body = jsonText(data)
  return handler.type === 'script'
    ? runScript(handler.args, body, index, signal, secrets)
    : callUrl(handler, body, index, signal, secrets)
}

async function runScript(
  args: readonly string[],
  body: string,
  index: string,
  signal: AbortSignal,
  secrets: SecretMask,
): Promise<string> {
  const { outcome, output } = await runProcess(args, {
    signal,
    timeout: scriptTimeoutMs,
    outputMaxSize: maxOutputBytes,
    secrets,
    input: `${body}\n`,
    usesPipes: true,
    env: { ...process.env, CONSUL_INDEX: index },
  })
  if (outcome.type === 'exit' && outcome.code === 0) return output.text()
  const reason =
    outcome.type === 'exit'
      ? `exited with ${outcome.code}`
      : outcome.type === 'signal'
        ? `ended by ${outcome.signal}`
        : outcome.type === 'no-start'
          ? `cannot be started: ${outcome.error.message}`
          : outcome.type === 'timeout'
            ? 'ran for an hour and was killed'
            : 'was stopped'
  throw new MusterError('WATCH_HANDLER', `the handler ${args[0] ?? ''} ${reason}`, { hint: output.text() })
}

async function callUrl(
  handler: Extract<WatchHandler, { type: 'http' }>,
  body: string,
  index: string,
  signal: AbortSignal,
  secrets: SecretMask,
): Promise<string> {
  // Log only the host: logs get shared for troubleshooting, and a webhook's path often contains its secret.
  const origin = originOf(redactUrl(handler.url))
  const timeout = formatDuration(milliseconds(handler.timeout))
  try {
    const first = { url: target(handler.url), method: handler.method, headers: headersOf(handler, index), body }
    const { status, text: fullText } = await withTimeout(
      signal,
      handler.timeout,
      limited => requestWithRedirects(first, handler.tlsSkipVerify, limited),
      cause => new MusterError('WATCH_HANDLER', `${origin} did not answer within ${timeout}`, { cause }),
    )
    const text = secrets.mask(fullText, Math.max(fullText.length - maxOutputBytes, 0))
    if (status >= 200 && status < 300) return text
    throw new MusterError('WATCH_HANDLER', `${origin} responded with status ${status}`, { hint: text })
  } catch (error) {
    if (error instanceof MusterError) throw error
    const reason = errorWithoutHost(handler.url, error) ?? errorMessage(error)
    throw new MusterError('WATCH_HANDLER', `${origin} cannot be called: ${reason}`, { cause: error })
  }
}

async function requestWithRedirects(
  first: Hop,
  tlsSkipVerify: boolean,
  signal: AbortSignal,
): Promise<{ readonly status: number; readonly text: string }> {
  for (let hop = first, left = maxRedirects; ; left--) {
    const { status, headers, body } = await requestUrl(hop.url.url, {
      method: hop.method,
      headers: hop.headers,
      body: hop.body === '' ? undefined : hop.body,
      tls: { rejectUnauthorized: !tlsSkipVerify },
      maxHeaderSize: 1 << 20,
      maxBytes: maxResponseBytes,
      signal,
    })
    // A repeated header is a list.
    const location = typeof headers.location === 'string' ? headers.location : undefined
    const next = left === 0 ? undefined : afterRedirect(hop, status, location)
    // 301 and 302 drop the body, so the new URL would report success without the data. After 303, it has been handled.
    if (next === undefined || (next.body !== hop.body && status !== 303))
      return { status, text: new TextDecoder().decode(body) }
    hop = next
  }
}

/**
 * Merges the watch's headers over the defaults, case-insensitively. A single value stays a string, since some headers,
 * such as Host, cannot be a list.
 */
function headersOf(
  { header, url }: Extract<WatchHandler, { type: 'http' }>,
  index: string,
): Readonly<Record<string, string | string[]>> {
  const headers = new Map<string, string | string[]>([
    ['content-type', 'application/json'],
    ['x-consul-index', index],
  ])
  const { username, password } = target(url).url
  // Consul's client turns URL credentials into basic auth.
  if (username !== '')
    headers.set(
      'authorization',
      `Basic ${Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`).toString('base64')}`,
    )
  for (const [name, values] of Object.entries(header)) {
    const [first = '', ...more] = values.map(encodeHeader)
    headers.set(name.toLowerCase(), more.length === 0 ? first : [first, ...more])
  }
  return Object.fromEntries(headers)
}

const originOf = (url: string): string => readHttpUrl(url)?.url.origin ?? url

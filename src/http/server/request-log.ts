import type { Clock } from '../../lib/async/clock.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { hostPort } from '../../lib/net/host-port.js'
import { peerAddress } from '../../lib/net/listen.js'
import { RequestQuery } from '../request/query.js'
import type { Route } from '../route.js'
import type { ServedRequest, ServedResponse } from '../../lib/http/messages.js'

interface RequestLogDeps {
  readonly clock: Clock
  readonly log: Logger
}

/**
 * Logs a request when its response closes, at debug level with Consul's field names, which log tools expect. Latency is
 * in seconds and includes blocking time. The status is present only if a response was started.
 */
export function logRequest(
  { method, url: target = '', socket }: ServedRequest,
  response: ServedResponse,
  { clock, log }: RequestLogDeps,
  route: Route | undefined,
): void {
  const startedAt = clock.monotonic()
  const address = peerAddress(socket)
  const from = address === undefined ? 'a unix socket' : hostPort(address, socket.remotePort ?? 0)
  response.once('close', () => {
    log.debug('Request finished', {
      method,
      url: withoutToken(route?.secretRest === true ? `${route.path.slice(0, -1)}<hidden>` : target),
      from,
      ...(response.headersSent && { status: response.statusCode }),
      latency: Math.round((clock.monotonic() - startedAt) * 1000) / 1e6,
    })
  })
}

/**
 * Redacts tokens from a request target. The logger redacts the usual form itself; this also covers percent-encoded
 * parameter names and tokens nested in `watch` parameters.
 */
function withoutToken(target: string, isNested = false): string {
  const [path = '', ...search] = target.split('?')
  const entries = [...new RequestQuery(search.join('?')).entries()]
  const redacted = entries.map(([name, value]): readonly [string, string] => {
    if (name === 'token') return [name, hidden]
    return [name, name === 'watch' && !isNested ? withoutToken(value, true) : value]
  })
  if (redacted.every(([, value], i) => value === entries[i]?.[1])) return target
  const pairs = redacted.map(([name, value]) => `${encodeURIComponent(name)}=${encodeURIComponent(value)}`)
  return `${path}?${pairs.join('&').replaceAll(encodeURIComponent(hidden), hidden)}`
}

const hidden = '<hidden>'

/** Redacts the secret path suffix of a request from a log string. */
export function redactPathSecret(text: string, path: string, route: Route | undefined): string {
  const rest = route?.secretRest === true ? path.slice(route.path.length - 1) : ''
  return rest === '' ? text : text.replaceAll(rest, '<hidden>')
}

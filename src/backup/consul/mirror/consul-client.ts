import { MusterError, errorMessage } from '../../../lib/errors.js'
import { number, text } from '../../../lib/data/field-values.js'
import { withTimeout } from '../../../lib/async/with-timeout.js'
import { objectsOf, tryParseObject, type Fields } from '../../../lib/data/plain-data.js'
import { requestUrl } from '../../../lib/http/request-url.js'
import { tokenForHeader, tokenHeader } from '../../../model/acl/token-header.js'

/** Connection settings for a Consul HTTP API. */
export interface ConsulApi {
  /** `http(s)://host:port` */
  readonly address: string
  /** '' for none. */
  readonly token: string
  /** Trusted CA certificates in PEM; '' uses the system trust store. */
  readonly caCert: string
}

/** The result of a blocking query. */
export interface ConsulResponse {
  /** `X-Consul-Index` for the next query; 0 if absent. */
  readonly index: number
  /** Undefined on 404. */
  readonly body: string | undefined
}

/** The blocking wait in seconds, and the extra time allowed for the response in milliseconds. */
const blockingWaitSeconds = 60
const responseTimeoutMs = 60_000
/** Maximum response size; below the maximum string length. */
const maxBytes = 400 * 1024 * 1024

interface ConsulRequest {
  readonly method: 'GET' | 'POST' | 'PUT'
  readonly path: string
  readonly body?: string
  readonly timeoutMs: number
}

export const nodesPath = '/v1/internal/ui/nodes'

export const keysPath = (prefix: string): string => `/v1/kv/${prefix.split('/').map(encodeURIComponent).join('/')}`

/** Every Consul cluster has at least its server nodes, so the token cannot read them. */
export const noNodesError = ({ address }: ConsulApi): MusterError =>
  new MusterError('MIRROR_REFUSED', `${address} shows no nodes`, {
    hint: 'set mirror.token to a token from that Consul cluster that can read nodes and services',
  })

/** @throws MusterError MIRROR_UNREACHABLE */
export const postWithoutToken = (api: ConsulApi, path: string, body: string, signal: AbortSignal) =>
  send({ ...api, token: '' }, { method: 'POST', path, body, timeoutMs: responseTimeoutMs }, signal)

/**
 * Runs a blocking query that returns once there is data newer than `index`.
 * @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE
 */
export async function queryConsul(
  api: ConsulApi,
  path: string,
  index: number,
  signal: AbortSignal,
): Promise<ConsulResponse> {
  const waiting = index > 0 ? `${path.includes('?') ? '&' : '?'}index=${index}&wait=${blockingWaitSeconds}s` : ''
  const request = {
    method: 'GET',
    path: path + waiting,
    timeoutMs: blockingWaitSeconds * 1000 + responseTimeoutMs,
  } as const
  const { status, index: newest, body } = await send(api, request, signal)
  if (status !== 200 && status !== 404) throw statusError(api.address, path, status, body)
  return { index: newest, body: status === 200 ? body : undefined }
}

/** Maximum operations per transaction that all Consul versions accept. */
export const maxOperations = 64

/**
 * Returns the operations that failed, in which case the transaction has changed nothing.
 * @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE
 */
export async function runTransaction(
  api: ConsulApi,
  operations: readonly Fields[],
  signal: AbortSignal,
): Promise<readonly { readonly index: number; readonly reason: string }[]> {
  const path = '/v1/txn'
  const request = { method: 'PUT', path, body: JSON.stringify(operations), timeoutMs: responseTimeoutMs } as const
  const { status, body } = await send(api, request, signal)
  if (status === 200) return []
  const errors = objectsOf(status === 409 ? tryParseObject(body)?.Errors : [])
    .map(({ OpIndex, What }) => ({ index: number(OpIndex, -1), reason: text(What) }))
    .filter(({ index }) => operations[index] !== undefined)
  if (errors.length === 0) throw statusError(api.address, path, status, body)
  return errors
}

/** @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE */
export async function putToConsul(
  api: ConsulApi,
  path: string,
  sent: Fields | undefined,
  signal: AbortSignal,
): Promise<void> {
  const request = { method: 'PUT', path, body: JSON.stringify(sent ?? {}), timeoutMs: responseTimeoutMs } as const
  const { status, body } = await send(api, request, signal)
  if (status !== 200) throw statusError(api.address, path, status, body)
}

async function send(
  { address, token, caCert }: ConsulApi,
  { method, path, body: sent, timeoutMs }: ConsulRequest,
  signal: AbortSignal,
): Promise<{ readonly status: number; readonly index: number; readonly body: string }> {
  const request = {
    method,
    body: sent,
    headers: token === '' ? {} : { [tokenHeader]: tokenForHeader(token) },
    tls: caCert === '' ? {} : { ca: caCert },
    maxBytes,
  }
  try {
    const { status, headers, body } = await withTimeout(signal, timeoutMs, limited =>
      requestUrl(address.replace(/\/$/, '') + path, { ...request, signal: limited }),
    )
    return { status, index: Number(headers['x-consul-index'] ?? 0), body: body.toString() }
  } catch (cause) {
    throw new MusterError('MIRROR_UNREACHABLE', `${address} does not answer: ${errorMessage(cause)}`, {
      cause,
      hint: 'mirrored data stays unchanged until the source is reachable again',
    })
  }
}

const statusError = (address: string, path: string, status: number, body: string): MusterError =>
  new MusterError('MIRROR_REFUSED', `${address} returned ${status} for ${path}: ${body.trim().slice(0, 200)}`, {
    hint: 'set mirror.token to a token from that Consul cluster that can read nodes, services and keys',
  })

import { promisify } from 'node:util'
import { gunzip } from 'node:zlib'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { number, text } from '../../lib/json/lenient.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { objectsOf, tryParseObject, type Fields } from '../../lib/data/plain-data.js'
import { requestUrl } from '../../lib/http/request-url.js'
import { tokenForHeader, tokenHeader } from '../../model/acl/token-header.js'
import { mapArrayItems } from '../../lib/json/array-items.js'
import { parseExactly } from '../../lib/data/big-numbers.js'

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
  readonly body: Buffer | undefined
}

/** The blocking wait in seconds, and the extra time allowed for the response in milliseconds. */
export const blockingWaitSeconds = 60
const responseTimeoutMs = 60_000
/** A restore lowers Consul's index, which a blocking query shows only when it times out. */
export const shortWaitSeconds = 5
/** Maximum response size, after decompression. It is below the maximum string length. */
const maxBytes = 400 * 1024 * 1024

interface ConsulRequest {
  readonly method: 'GET' | 'POST' | 'PUT'
  readonly path: string
  readonly body?: string
  readonly timeoutMs?: number
}

export const keysPath = (prefix: string): string => `/v1/kv/${prefix.split('/').map(encodeURIComponent).join('/')}`

/** Every Consul cluster has at least its server nodes, so the token cannot read them. */
export const noNodesError = ({ address }: ConsulApi): MusterError =>
  new MusterError('MIRROR_REFUSED', `${address} shows no nodes`, {
    hint: 'set mirror.token to a token from that Consul cluster that can read nodes and services',
  })

export const noLeaderError = ({ address }: ConsulApi): MusterError =>
  new MusterError('MIRROR_UNREACHABLE', `${address} has no leader`, {
    hint: 'mirrored data stays unchanged until that Consul server has a leader again',
  })

/** @throws MusterError MIRROR_UNREACHABLE */
export async function postWithoutToken(
  api: ConsulApi,
  path: string,
  body: string,
  signal: AbortSignal,
): Promise<{ readonly status: number; readonly body: string }> {
  const response = await send({ ...api, token: '' }, { method: 'POST', path, body }, signal)
  return { status: response.status, body: response.body.toString() }
}

/**
 * Runs a blocking query that returns once there is data newer than `index`.
 * @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE
 */
export async function queryConsul(
  api: ConsulApi,
  path: string,
  index: number,
  signal: AbortSignal,
  waitSeconds = blockingWaitSeconds,
): Promise<ConsulResponse> {
  const waiting = index > 0 ? `${path.includes('?') ? '&' : '?'}index=${index}&wait=${waitSeconds}s` : ''
  const request = {
    method: 'GET',
    path: path + waiting,
    timeoutMs: blockingWaitSeconds * 1000 + responseTimeoutMs,
  } as const
  const { status, index: newest, hasLeader, body } = await send(api, request, signal)
  if (status !== 200 && status !== 404) throw statusError(api.address, path, status, body)
  // A server that is cut off from the others lists its outdated nodes instead of failing.
  if (status === 200 && !hasLeader) throw noLeaderError(api)
  return { index: newest, body: status === 200 ? body : undefined }
}

/** Parses a list of objects without stalling the event loop. */
export const rowsOf = async ({ body }: Pick<ConsulResponse, 'body'>): Promise<readonly Fields[]> =>
  body === undefined ? [] : mapArrayItems(body, item => parseExactly(item.toString()) as Fields)

/** Maximum operations per transaction that all Consul versions accept. */
export const maxOperations = 64

interface TransactionOutcome {
  readonly results: readonly Fields[]
  /** The operations that failed. If there is one, the transaction has changed nothing. */
  readonly errors: readonly { readonly index: number; readonly reason: string }[]
}

/** @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE */
export async function runTransaction(
  api: ConsulApi,
  operations: readonly Fields[],
  signal: AbortSignal,
): Promise<TransactionOutcome> {
  const path = '/v1/txn'
  const request = { method: 'PUT', path, body: JSON.stringify(operations) } as const
  const { status, body } = await send(api, request, signal)
  const { Results, Errors } = tryParseObject(body.toString()) ?? {}
  if (status === 200) return { results: objectsOf(Results), errors: [] }
  const errors = objectsOf(status === 409 ? Errors : [])
    .map(({ OpIndex, What }) => ({ index: number(OpIndex, -1), reason: text(What) }))
    .filter(({ index }) => operations[index] !== undefined)
  if (errors.length === 0) throw statusError(api.address, path, status, body)
  return { results: [], errors }
}

/** @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE */
export async function putToConsul(
  api: ConsulApi,
  path: string,
  sent: Fields | undefined,
  signal: AbortSignal,
): Promise<void> {
  const request = { method: 'PUT', path, body: JSON.stringify(sent ?? {}) } as const
  const { status, body } = await send(api, request, signal)
  if (status !== 200) throw statusError(api.address, path, status, body)
}

async function send(
  { address, token, caCert }: ConsulApi,
  { method, path, body: sent, timeoutMs = responseTimeoutMs }: ConsulRequest,
  signal: AbortSignal,
): Promise<{ readonly status: number; readonly index: number; readonly hasLeader: boolean; readonly body: Buffer }> {
  const request = {
    method,
    body: sent,
    headers: { 'accept-encoding': 'gzip', ...(token !== '' && { [tokenHeader]: tokenForHeader(token) }) },
    tls: caCert === '' ? {} : { ca: caCert },
    maxBytes,
  }
  try {
    const { status, headers, body } = await withTimeout(signal, timeoutMs, limited =>
      requestUrl(address.replace(/\/$/, '') + path, { ...request, signal: limited }),
    )
    const isCompressed = headers['content-encoding'] === 'gzip'
    return {
      status,
      index: Number(headers['x-consul-index'] ?? 0),
      hasLeader: headers['x-consul-knownleader'] !== 'false',
      body: isCompressed ? await promisify(gunzip)(body, { maxOutputLength: maxBytes, chunkSize: 256 * 1024 }) : body,
    }
  } catch (cause) {
    throw new MusterError('MIRROR_UNREACHABLE', `${address} does not answer: ${errorMessage(cause)}`, {
      cause,
      hint: 'mirrored data stays unchanged until the source is reachable again',
    })
  }
}

function statusError(address: string, path: string, status: number, body: Buffer): MusterError {
  // The message becomes a problem, which must not name a node.
  const endpoint = path.replace(/\?.*|(?<=\/ui\/node\/).*/, '')
  const message = `${address} returned ${status} for ${endpoint}: ${body.toString().trim().slice(0, 200)}`
  // Since 1.15, Consul's rate limits respond with 429 or 503.
  const hint =
    status === 429 || status >= 500
      ? 'check that Consul has a leader, and that its request limits are not exceeded'
      : 'mirror.token must exist in that Consul cluster and have read access to nodes, services and keys; after changing the setting, restart the server'
  return new MusterError('MIRROR_REFUSED', message, { status, hint })
}

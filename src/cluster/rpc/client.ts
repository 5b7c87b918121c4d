import { tokenForHeader, tokenHeader } from '../../model/acl/token-header.js'
import { afterInput } from '../../lib/async/after-input.js'
import type { Clock } from '../../lib/async/clock.js'
import { leaderlessFor } from '../../model/leader-headers.js'
import { mayBeFilteredHeader } from '../../model/acl/filter-headers.js'
import { MusterError } from '../../lib/errors.js'
import type { Timings } from '../timings.js'
import { findHeader, isIdempotent, kindOf, type OutgoingRequest, type ResponseListener } from './outgoing-request.js'
import type { PeerHealth } from './peer-health.js'
import { Peers, type PeersDeps } from './peers.js'
import { checkProtocol, decodeError, headers, methodPath, protocolRange } from './protocol.js'
import { proxy } from './proxy.js'
import { readLines } from './read-lines.js'
import type {
  InternalResponse,
  RpcCallOptions,
  RpcStreamOptions,
  InternalRequest,
  ProxyOptions,
  RpcClient,
} from './types.js'
import { canceledError, exceedsLimit, unreachable } from './unreachable.js'
import type { ServedRequest, ServedResponse } from '../../lib/http/messages.js'
import type { AbortSignalLike } from '../../lib/async/light-signal.js'

/*
 * The client for RPCs (JSON over HTTP) and forwarded HTTP API requests to other agents.
 */

export interface RpcClientOptions extends PeersDeps {
  /**
   * Returns the proof (an HMAC) that an RPC comes from a server of this cluster, or '' for none. Absent unless this
   * agent is a server.
   */
  readonly prove?: (method: string, body: unknown) => string
}

const defaultTimeout = 5000
/** RPCs with a longer timeout do not share the connection of the heartbeats. */
const longTimeoutThresholdMs = 10_000
/** Maximum RPC response size; enough for a node with tens of thousands of entries. */
const maxResponseBytes = 64 * 1024 * 1024

/** Creates an RPC client that connects to other agents on demand. */
export const createRpcClient = (options: RpcClientOptions): RpcClient => new PeerRpcClient(options)

interface BufferedRequest extends OutgoingRequest {
  readonly address: string
  /** Called with the response's Content-Length before its body is buffered. Throws to reject the response. */
  readonly reserve?: InternalRequest['reserve']
  /** Milliseconds; 0 means no timeout. */
  readonly timeout: number
  readonly signal: AbortSignalLike | undefined
}

interface BufferedResponse {
  readonly status: number
  readonly header: (name: string) => string | undefined
  readonly body: string
}

class PeerRpcClient implements RpcClient {
  readonly #peers: Peers
  readonly #clock: Clock
  readonly #prove: RpcClientOptions['prove']
  readonly #guard: RpcClientOptions['guard']

  constructor({ prove, ...deps }: RpcClientOptions) {
    this.#clock = deps.clock
    this.#prove = prove
    this.#guard = deps.guard
    this.#peers = new Peers(deps)
  }

  /** Sends an RPC and resolves with its parsed response. */
  async call(address: string, method: string, body: unknown, options: RpcCallOptions = {}): Promise<unknown> {
    const { signal, timeout = defaultTimeout, token = '', isContinuous = false, mayRetry = false, mayDefer } = options
    const isLong = options.isForApplication === true || timeout === 0 || timeout > longTimeoutThresholdMs
    const response = await this.#request({
      address,
      method: 'POST',
      path: methodPath + method,
      body: body === undefined ? '' : JSON.stringify(body),
      headers: [...protocolHeader, 'content-type', 'application/json', ...this.#credentials(method, body, token)],
      kind: isContinuous ? 'continuous' : isLong ? 'long' : 'short',
      isRepeatable: mayRetry,
      anyCluster: options.anyCluster === true,
      deferMs: mayDefer === true ? Math.min(this.timings.deferMs, timeout / 2) : 0,
      // A poll may have been deferred, or have waited for its connection.
      timeout: isContinuous && timeout > 0 ? timeout + this.timings.deferMs + this.timings.recoveryWaitMs : timeout,
      signal,
    })
    checkProtocol(response.header(headers.protocol), `the agent at ${address}`)
    const clusterId = response.header(headers.cluster)
    this.#guard?.recordResponse(address, clusterId)
    if (response.status >= 300) throw decodeError(response.status, response.body)
    options.onClusterId?.(clusterId)
    return response.body === '' ? undefined : (JSON.parse(response.body) as unknown)
  }

  /** Forwards a client's HTTP API request and writes the response. Resolves to false if the agent is unreachable. */
  proxy(
    address: string,
    request: ServedRequest,
    response: ServedResponse,
    options: ProxyOptions = {},
  ): Promise<boolean> {
    return proxy(this.#peers, address, request, response, options)
  }

  /** Sends an HTTP API request that this agent makes itself, and buffers the response. */
  async request(
    address: string,
    { method, target, body, headers: extraHeaders = [], reserve, mayDefer }: InternalRequest,
    signal: AbortSignalLike,
  ): Promise<InternalResponse> {
    const response = await this.#request({
      address,
      method,
      path: target,
      body: body ?? null,
      headers: [...protocolHeader, headers.hops, '1', ...extraHeaders],
      kind: kindOf(method, target),
      isRepeatable: isIdempotent(method, target),
      deferMs: mayDefer === true ? this.timings.deferMs : 0,
      reserve,
      timeout: 0,
      signal,
    })
    checkProtocol(response.header(headers.protocol), `the agent at ${address}`)
    if (response.header(headers.elsewhere) !== undefined)
      throw unreachable(address, false, new Error('it is stopping or has lost its etcd'))
    const [hint, warning, contentHash] = ['x-muster-hint', 'x-muster-warning', 'x-consul-contenthash'].map(
      response.header,
    )
    return {
      status: response.status,
      index: response.header('x-consul-index') ?? '',
      body: response.body,
      ...(hint !== undefined && { hint }),
      ...(warning !== undefined && { warning }),
      ...(contentHash !== undefined && { contentHash }),
      ...leaderlessFor(name => response.header(name.toLowerCase())),
      ...(response.header('x-consul-results-filtered-by-acls') === 'true' && { isFiltered: true }),
      ...(response.header(mayBeFilteredHeader.toLowerCase()) === 'true' && { mayBeFiltered: true }),
    }
  }

  /** Sends a streaming RPC and passes each JSON line of the response to `on`. */
  stream(
    address: string,
    method: string,
    body: unknown,
    on: (value: unknown) => void,
    signal: AbortSignal,
    { token = '', mayRetry = false, mayDefer }: RpcStreamOptions = {},
  ): Promise<void> {
    return readLines(
      this.#peers,
      address,
      {
        kind: 'continuous',
        isRepeatable: mayRetry,
        deferMs: mayDefer === true ? this.timings.deferMs : 0,
        method: 'POST',
        path: methodPath + method,
        headers: [...protocolHeader, ...this.#credentials(method, body, token)],
        body: JSON.stringify(body),
      },
      on,
      signal,
    )
  }

  longPollAddresses(): readonly string[] {
    return this.#peers.longPollAddresses()
  }

  interrupt(address: string, all: boolean): void {
    this.#peers.interrupt(address, all)
  }

  reconnect(): void {
    this.#peers.reconnect()
  }

  health(address: string): PeerHealth {
    return this.#peers.health(address)
  }

  get timings(): Timings {
    return this.#peers.timings
  }
  set timings(timings: Timings) {
    this.#peers.timings = timings
  }

  close(): void {
    this.#peers.close()
  }

  /** Returns the headers that identify the caller. */
  #credentials(method: string, body: unknown, token: string): readonly string[] {
    const proof = this.#prove?.(method, body) ?? ''
    return [
      ...(token === '' ? [] : [tokenHeader, tokenForHeader(token)]),
      ...(proof === '' ? [] : [headers.proof, proof]),
    ]
  }

  #request(request: BufferedRequest): Promise<BufferedResponse> {
    const { address, timeout, signal } = request
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        timer?.cancel()
        signal?.removeEventListener('abort', onAbort)
      }
      const fail = (error: Error): void => {
        finish()
        inFlight.cancel()
        reject(error)
      }
      const onAbort = (): void => {
        fail(canceledError)
      }
      const onTimeout = (): void => {
        const reason = new MusterError('CLUSTER_TIMEOUT', `no answer within ${timeout} ms`)
        fail(unreachable(address, inFlight.hasConnection, reason))
      }
      if (signal?.aborted === true) throw canceledError
      const timer = timeout === 0 ? undefined : afterInput(this.#clock, timeout, onTimeout)
      signal?.addEventListener('abort', onAbort)
      const collector = new ResponseCollector(
        response => {
          finish()
          resolve(response)
        },
        (error, mayHaveBeenSent) => {
          fail(exceedsLimit(error) ? error : unreachable(address, mayHaveBeenSent, error))
        },
        request.reserve,
      )
      const inFlight = this.#peers.send(address, request, collector)
    })
  }
}

const protocolHeader = [headers.protocol, protocolRange]

class ResponseCollector implements ResponseListener {
  readonly #done: (response: BufferedResponse) => void
  readonly #failed: (error: Error, mayHaveBeenSent: boolean) => void
  readonly #reserve: InternalRequest['reserve']
  readonly #chunks: Buffer[] = []
  #size = 0
  #status = 0
  #headers: readonly string[] = []

  constructor(
    done: (response: BufferedResponse) => void,
    failed: (error: Error, mayHaveBeenSent: boolean) => void,
    reserve: InternalRequest['reserve'],
  ) {
    this.#reserve = reserve
    this.#done = done
    this.#failed = failed
  }

  head(status: number, rawHeaders: readonly string[]): void {
    this.#status = status
    this.#headers = rawHeaders
    try {
      this.#reserve?.(Number(this.#header('content-length') ?? 0))
    } catch (error) {
      this.#failed(error as Error, true)
    }
  }

  data(chunk: Buffer): void {
    this.#size += chunk.length
    if (this.#size <= maxResponseBytes) this.#chunks.push(chunk)
    else
      this.#failed(new MusterError('CLUSTER_TOO_LARGE', `the response is larger than ${maxResponseBytes} bytes`), true)
  }

  end(): void {
    this.#done({ status: this.#status, header: this.#header, body: Buffer.concat(this.#chunks).toString() })
  }

  readonly #header = (name: string): string | undefined => findHeader(this.#headers, name)

  failed(error: Error, mayHaveBeenSent: boolean): void {
    this.#failed(error, mayHaveBeenSent)
  }
}

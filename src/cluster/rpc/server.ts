import { getHeapStatistics } from 'node:v8'
import type { Clock } from '../../lib/async/clock.js'
import { FairQuota } from '../../lib/async/fair-quota.js'
import type { MusterError } from '../../lib/errors.js'
import type { ServedRequest, ServedResponse } from '../../lib/http/messages.js'
import { peerAddress } from '../../lib/net/listen.js'
import type { Problem } from '../../lib/problem.js'
import { DeduplicatingLog, type Counter, type Logger, type Metrics } from '../../lib/telemetry/index.js'
import { AcceptQueue } from './accept-queue.js'
import type { ClusterGuard } from './cluster-guard.js'
import { ClusterPort, type ClusterPortDeps, type RpcListen } from './cluster-port.js'
import { FailoverRedirector } from './failover-redirector.js'
import { ForwardedRequests } from './forwarded-requests.js'
import { checkProtocol, headers, protocolRange } from './protocol.js'
import { isForApi, rejectOtherCluster, respondFailure, respondUnprocessed } from './respond.js'
import { RpcMethods } from './rpc-methods.js'
import type {
  ApiListener,
  EnrollmentHandler,
  Failover,
  RpcAuthorizer,
  RpcHandler,
  RpcPort,
  RpcRequirements,
  RpcServer,
  RpcStreamHandler,
} from './types.js'
import { DeferrableLoad } from './deferrable-load.js'
import { overloadMs } from '../timings.js'

/*
 * The server on the LAN and WAN ports. It serves RPCs from other agents and the HTTP API requests they forward.
 */

export interface RpcServerOptions {
  readonly lan: RpcListen
  readonly wan: RpcListen
  /** Maximum connections per address and port; 0 means unlimited. */
  readonly connectionsPerClient: number
  /** Identifies and authorizes callers. */
  readonly authorizer: RpcAuthorizer
  /** The bytes that open requests may take. Default: a share of the heap. */
  readonly requestBytes?: number
  readonly secured?: ClusterPortDeps['secured']
  readonly guard?: ClusterGuard
  /** Called for each agent that fails authentication on the LAN port, with its IP address. */
  readonly onRejected?: (reason: MusterError, caller: string) => void
  readonly log: Logger
  readonly metrics: Metrics
  readonly clock: Clock
}

/** The percentage of the JavaScript heap that the open requests of other agents may take. */
const requestHeapPercent = 50

/** Creates the server for the cluster and WAN ports. It does not listen until {@link RpcServer.start} is called. */
export const createRpcServer = (options: RpcServerOptions): RpcServer => new HttpRpcServer(options)

class HttpRpcServer implements RpcServer {
  readonly #options: RpcServerOptions
  readonly #methods: RpcMethods
  readonly #forwarded = new ForwardedRequests()
  readonly #open: ClusterPort[] = []
  readonly #rejectionLog: DeduplicatingLog
  readonly #memory: FairQuota
  #ports = { lan: 0, wan: 0 }
  #enroll: EnrollmentHandler | undefined
  #failover: Failover | undefined
  #perClient: number
  readonly #acceptQueue: AcceptQueue
  readonly #deferrableLoad: DeferrableLoad
  #retryAfterMs = (): number => 0
  readonly #deferrals: Counter

  constructor(options: RpcServerOptions) {
    const { requestBytes = (getHeapStatistics().heap_size_limit * requestHeapPercent) / 100 } = options
    this.#options = options
    this.#methods = new RpcMethods(options)
    this.#memory = new FairQuota(options.clock, requestBytes)
    this.#perClient = options.connectionsPerClient
    this.#rejectionLog = new DeduplicatingLog(options.log, options.clock)
    this.#acceptQueue = new AcceptQueue(options.clock)
    this.#deferrableLoad = new DeferrableLoad(options.clock)
    this.#deferrals = options.metrics.counter('cluster.deferred_requests', 'Requests deferred because of an overload')
    options.metrics.counter('cluster.calls', 'RPCs received from other agents', () => this.#methods.calls)
  }

  /** Cached, because every API response looks up the leader's address, and querying the OS for ports is slow. */
  get ports(): { readonly lan: number; readonly wan: number } {
    return this.#ports
  }

  handle(method: string, requirements: RpcRequirements, handler: RpcHandler): void {
    this.#methods.register(method, { requirements, handler, stream: undefined })
  }

  handleStream(method: string, requirements: RpcRequirements, stream: RpcStreamHandler): void {
    this.#methods.register(method, { requirements, handler: undefined, stream })
  }

  handleEnrollments(handler: EnrollmentHandler): void {
    this.#enroll = handler
  }

  serveApi(listener: ApiListener): void {
    this.#forwarded.listener = listener
  }

  setFailover(failover: Failover): void {
    this.#failover = failover
    this.#methods.redirector = this.#forwarded.redirector = new FailoverRedirector(failover)
  }

  holdLookups(until: Promise<void>): void {
    this.#methods.lookupsReady = until
  }

  setLoad(retryAfterMs: () => number): void {
    this.#retryAfterMs = retryAfterMs
  }

  get acceptDelayMs(): number {
    return this.#acceptQueue.delayMs
  }

  setConnectionLimit(connectionsPerClient: number): void {
    this.#perClient = connectionsPerClient
  }

  problems(): readonly Problem[] {
    return this.#memory.rejected().map(subject => ({
      code: 'watch-limit',
      subject,
      cause: "these requests exceed their share of this agent's memory, so further requests are rejected",
      remedy: 'use fewer watches on that machine, or give this agent more memory',
    }))
  }

  async start(): Promise<void> {
    try {
      for (const name of ['lan', 'wan'] as const) if (this.#options[name].port >= 0) await this.#listen(name)
    } catch (error) {
      await this.close()
      throw error
    }
  }

  drain(): Promise<void> {
    return this.#forwarded.drain(this.#options.clock)
  }

  async close(): Promise<void> {
    this.#ports = { lan: 0, wan: 0 }
    await Promise.all(this.#open.splice(0).map(port => port.close()))
  }

  async #listen(name: RpcPort): Promise<void> {
    const { secured, clock, log, [name]: listen } = this.#options
    const port = new ClusterPort(name, listen, {
      secured,
      clock,
      memory: this.#memory,
      connectionsPerClient: () => this.#perClient,
      enrollmentHandler: () => (name === 'lan' && this.#failover?.isActive !== true ? this.#enroll : undefined),
      serve: (request, response) => {
        this.#receive(port, request, response)
      },
      onAccepted: this.#acceptQueue.onAccepted,
      onRejected: (reason, caller) => {
        this.#logRejection(name, reason, caller)
      },
      onException: error => {
        this.#rejectionLog.log('error', 'failed to serve a cluster connection', error, { error })
      },
    })
    this.#ports = { ...this.#ports, [name]: await port.listen() }
    this.#open.push(port)
    const message = name === 'lan' ? 'listening for cluster RPCs' : 'listening for WAN RPCs'
    log.info(message, { address: listen.bind, port: this.#ports[name] })
  }

  #logRejection(portName: RpcPort, reason: MusterError, caller: string): void {
    const { code, message, hint } = reason
    if (portName === 'lan') this.#options.onRejected?.(reason, caller)
    const fields = { port: portName, caller, reason: message, ...(hint !== undefined && { remedy: hint }) }
    this.#rejectionLog.log('warn', 'rejected agent connection', code, fields)
  }

  /** Reports in a response that this server is busy, if it is. Returns whether to defer the request. */
  #reportLoad(request: ServedRequest, response: ServedResponse): boolean {
    const retryAfterMs = this.#retryAfterMs()
    if (retryAfterMs === 0) return false
    const isDeferrable = request.headers[headers.deferrable] !== undefined
    if (isDeferrable) this.#deferrableLoad.count(request.socket)
    const defers = this.#deferrableLoad.isHigh || this.acceptDelayMs >= overloadMs.accept
    // A server that is busy but defers nothing reports 1 ms. Callers then expect slow responses, but do
    // not hold their requests back.
    response.setHeader(headers.busy, defers ? retryAfterMs : 1)
    return defers && isDeferrable
  }

  #receive(port: ClusterPort, request: ServedRequest, response: ServedResponse): void {
    const path = request.url ?? '/'
    response.setHeader(headers.protocol, protocolRange)
    const isDeferred = this.#reportLoad(request, response)
    try {
      checkProtocol(request.headers[headers.protocol]?.toString(), `the caller at ${peerAddress(request.socket) ?? ''}`)
      const { guard } = this.#options
      if (guard !== undefined && rejectOtherCluster(response, guard, port.name)) return
      if (isDeferred) {
        this.#deferrals.add()
        respondUnprocessed(response, headers.deferred)
      } else if (isForApi(path)) this.#forwarded.serve(request, response, port)
      else void this.#methods.serve(port, path, request, response)
    } catch (error) {
      respondFailure(response, error)
    }
  }
}

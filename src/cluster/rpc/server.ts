import http from 'node:http'
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { tokenFromHeader, tokenHeader } from '../../model/acl/token-header.js'
import type { Clock } from '../../lib/async/clock.js'
import { LightSignal } from '../../lib/async/light-signal.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { containExceptions } from '../../lib/net/contain-exceptions.js'
import { networks } from '../../lib/net/networks.js'
import { DeduplicatingLog, type Counter, type Logger, type Metrics } from '../../lib/telemetry/index.js'
import { AcceptQueue } from './accept-queue.js'
import { serveBatch } from './serve-batch.js'
import { cannotListen } from './cannot-listen.js'
import type { ClusterGuard } from './cluster-guard.js'
import { ConnectionLimit } from './connection-limit.js'
import { FailoverRedirector } from './failover-redirector.js'
import { PeerAcceptor, type PeerAcceptorDeps } from './peer-acceptor.js'
import { checkProtocol, batchPaths, headers, methodPath, maxHops, pingPath, protocolRange } from './protocol.js'
import { readJson } from './read-json.js'
import { peerMayCall, noCertificateError, serversOnlyError } from './peer-access.js'
import type {
  ApiListener,
  BatchHandler,
  EnrollmentHandler,
  RpcAuthorizer,
  RpcRequirements,
  Failover,
  RpcCaller,
  RpcHandler,
  RpcPort,
  RpcServer,
  RpcStreamHandler,
} from './types.js'
import { writeLines } from './write-lines.js'
import { headersTooLarge, isRejected, rejectConnection, uploadLingerMs } from '../../lib/http/reject-connection.js'
import { pollUntil } from '../../lib/async/poll-until.js'
import { listenTcp, peerAddress } from '../../lib/net/listen.js'
import { rejectOtherCluster, respond, respondError, respondTextError, respondUnprocessed } from './respond.js'

/*
 * The HTTP server on the LAN and WAN ports. It serves RPCs from other agents and the HTTP API requests they forward.
 */

/**
 * Listen settings for the LAN or WAN port. Port 0 picks a free port and -1 disables it. `allowed` lists CIDRs; empty
 * allows all.
 */
export interface RpcListen {
  readonly bind: string
  readonly port: number
  readonly allowed: readonly string[]
}

export interface RpcServerOptions {
  readonly lan: RpcListen
  readonly wan: RpcListen
  /** Maximum connections per address and port; 0 means unlimited. A blocking query holds one while it waits. */
  readonly connectionsPerClient: number
  /** Identifies and authorizes callers. */
  readonly authorizer: RpcAuthorizer
  /** TLS identity and settings; absent if all RPCs are plaintext. */
  readonly secured?: Pick<PeerAcceptorDeps, 'identity' | 'handshakeMs'> | undefined
  readonly guard?: ClusterGuard
  /** Called for each agent that fails authentication on the LAN port, with its IP address. */
  readonly onRejected?: (reason: MusterError, caller: string) => void
  readonly log: Logger
  readonly metrics: Metrics
  readonly clock: Clock
}

/**
 * Streams per multiplexed Consul connection. muster uses one connection per stream, so Consul's connection limits are
 * multiplied by this.
 */
export const streamsPerConnection = 20

/**
 * Milliseconds. The idle timeout exceeds the callers', so they close idle connections first and never reuse one that is
 * closing.
 */
const timingMs = { headers: 10_000, request: 120_000, idle: 90_000, check: 2_000, drain: 2_000, poll: 10 }
/** The HTTP API's default, since its requests are forwarded here, plus room for the headers that agents add. */
const maxHeaderBytes = 1024 * 1024 + 16 * 1024
const headerOverflow = headersTooLarge(maxHeaderBytes, 'requests between agents', [
  `${headers.protocol}: ${protocolRange}`,
])
const defaultBodyLimit = 1024 * 1024

/** Creates the server for the cluster and WAN ports. It does not listen until {@link RpcServer.start} is called. */
export const createRpcServer = (options: RpcServerOptions): RpcServer => new HttpRpcServer(options)

interface RegisteredMethod {
  readonly requirements: RpcRequirements
  readonly handler: RpcHandler | undefined
  readonly stream: RpcStreamHandler | undefined
}

class HttpRpcServer implements RpcServer {
  readonly #options: RpcServerOptions
  readonly #methods = new Map<string, RegisteredMethod>()
  readonly #open = new Map<RpcPort, { readonly server: Server; readonly acceptor: PeerAcceptor | undefined }>()
  readonly #rejectionLog: DeduplicatingLog
  #ports = { lan: 0, wan: 0 }
  #api: { readonly listener: ApiListener; readonly batchHandler: BatchHandler } | undefined
  #enroll: EnrollmentHandler | undefined
  #calls = 0
  /** In-flight API requests that may write. */
  readonly #writesInFlight = new Set<ServerResponse>()
  /** Set before shutdown. API requests are then redirected to another agent. */
  #isDraining = false
  readonly #readsInFlight = new Set<ServerResponse>()
  #redirector: FailoverRedirector | undefined
  #perClient: number
  readonly #acceptQueue: AcceptQueue
  #retryAfterMs = (): number => 0
  readonly #deferrals: Counter

  constructor(options: RpcServerOptions) {
    this.#options = options
    this.#perClient = options.connectionsPerClient
    this.#rejectionLog = new DeduplicatingLog(options.log, options.clock)
    this.#acceptQueue = new AcceptQueue(options.clock)
    this.#deferrals = options.metrics.counter('cluster.deferred_requests', 'Requests deferred because of an overload')
    options.metrics.counter('cluster.calls', 'RPCs received from other agents', () => this.#calls)
  }

  /** Cached, because every API response looks up the leader's address, and querying the OS for ports is slow. */
  get ports(): { readonly lan: number; readonly wan: number } {
    return this.#ports
  }

  handle(method: string, requirements: RpcRequirements, handler: RpcHandler): void {
    this.#register(method, { requirements, handler, stream: undefined })
  }

  handleStream(method: string, requirements: RpcRequirements, stream: RpcStreamHandler): void {
    this.#register(method, { requirements, handler: undefined, stream })
  }

  handleEnrollments(handler: EnrollmentHandler): void {
    this.#enroll = handler
  }

  serveApi(listener: ApiListener, batchHandler: BatchHandler = () => undefined): void {
    this.#api = { listener, batchHandler }
  }

  setFailover(failover: Failover): void {
    this.#redirector = new FailoverRedirector(failover)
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

  async start(): Promise<void> {
    try {
      for (const portName of ['lan', 'wan'] as const) {
        if (this.#options[portName].port < 0) continue
        const opened = await this.#listen(portName)
        this.#open.set(portName, opened)
        this.#ports = { ...this.#ports, [portName]: portOf(opened.server) }
      }
    } catch (error) {
      await this.close()
      throw error
    }
  }

  async drain(): Promise<void> {
    const { clock } = this.#options
    this.#isDraining = true
    await pollUntil(clock, { limit: timingMs.drain, poll: timingMs.poll }, () => this.#writesInFlight.size === 0)
    // These would fail when the store closes. Callers repeat a read on the next server when its connection breaks.
    for (const response of this.#readsInFlight) response.destroy()
  }

  async close(): Promise<void> {
    const opened = [...this.#open.values()]
    this.#open.clear()
    this.#ports = { lan: 0, wan: 0 }
    const forceClose = this.#options.clock.after(timingMs.drain, () => {
      for (const { server, acceptor } of opened) {
        server.closeAllConnections()
        acceptor?.destroyAll()
      }
    })
    await Promise.all(
      opened.map(
        ({ server, acceptor }) =>
          new Promise<void>(resolve => {
            server.close(() => {
              resolve()
            })
            server.closeIdleConnections()
            acceptor?.close()
          }),
      ),
    )
    forceClose.cancel()
  }

  #register(name: string, method: RegisteredMethod): void {
    if (this.#methods.has(name)) throw new MusterError('CLUSTER_INTERNAL', `the method ${name} is registered twice`)
    this.#methods.set(name, method)
  }

  async #listen(portName: RpcPort): Promise<{ readonly server: Server; readonly acceptor: PeerAcceptor | undefined }> {
    const { bind, port, allowed } = this.#options[portName]
    const server = http.createServer(
      {
        headersTimeout: timingMs.headers,
        requestTimeout: timingMs.request,
        keepAliveTimeout: timingMs.idle,
        connectionsCheckingInterval: timingMs.check,
        maxHeaderSize: maxHeaderBytes,
        noDelay: true,
        keepAlive: true,
      },
      (request, response) => {
        this.#receive(portName, request, response)
      },
    )
    containExceptions(server, this.#logException)
    const { admit } = new ConnectionLimit(networks(allowed), () => this.#perClient)
    const acceptor = this.#createAcceptor(server, portName, admit)
    if (acceptor === undefined) server.on('connection', admit)
    server.on('connection', this.#acceptQueue.onAccepted).on('clientError', (error: NodeJS.ErrnoException, socket) => {
      if (isRejected(socket)) return
      if (error.code === 'HPE_HEADER_OVERFLOW' && socket.writable)
        rejectConnection(socket, headerOverflow, uploadLingerMs)
      else socket.destroy()
    })
    // Keep the default backlog: in a longer one, callers time out before an overloaded server accepts them.
    await listenTcp(server, bind, port).catch((error: unknown) => {
      throw cannotListen(portName, bind, port, error)
    })
    const message = portName === 'lan' ? 'listening for cluster RPCs' : 'listening for WAN RPCs'
    this.#options.log.info(message, { address: bind, port: portOf(server) })
    return { server, acceptor }
  }

  #createAcceptor(server: Server, portName: RpcPort, admit: (socket: Socket) => void): PeerAcceptor | undefined {
    const { secured } = this.#options
    if (secured === undefined) return undefined
    return new PeerAcceptor(server, {
      ...secured,
      clock: this.#options.clock,
      // Only servers communicate across datacenters.
      trusted: portName === 'wan' ? 'remote-servers' : 'agents',
      admit,
      enrollmentHandler: () => (portName === 'lan' ? this.#enroll : undefined),
      onException: this.#logException,
      onRejected: (reason, caller) => {
        this.#logRejection(portName, reason, caller)
      },
    })
  }

  readonly #logException = (error: string): void => {
    this.#rejectionLog.log('error', 'failed to serve a cluster connection', error, { error })
  }

  #logRejection(portName: RpcPort, reason: MusterError, caller: string): void {
    const { code, message, hint } = reason
    if (portName === 'lan') this.#options.onRejected?.(reason, caller)
    const fields = { port: portName, caller, reason: message, ...(hint !== undefined && { remedy: hint }) }
    this.#rejectionLog.log('warn', 'rejected agent connection', code, fields)
  }

  /** Rejects an agent without a certificate. `auto_encrypt` lets it connect, but only to request one. */
  #requireCertificate(portName: RpcPort, { socket }: IncomingMessage): void {
    if (this.#open.get(portName)?.acceptor?.peerOf(socket)?.kind !== 'no-certificate') return
    const reason = noCertificateError()
    this.#logRejection(portName, reason, peerAddress(socket) ?? '')
    throw reason
  }

  #receive(portName: RpcPort, request: IncomingMessage, response: ServerResponse): void {
    const path = request.url ?? '/'
    const isForApi = path.startsWith('/v1/') || isBatch(path)
    const retryAfterMs = this.#retryAfterMs()
    response.setHeader(headers.protocol, protocolRange)
    if (retryAfterMs > 0) response.setHeader(headers.busy, retryAfterMs)
    try {
      checkProtocol(request.headers[headers.protocol]?.toString(), `the caller at ${peerAddress(request.socket) ?? ''}`)
      const { guard } = this.#options
      if (guard !== undefined && rejectOtherCluster(response, guard, portName)) return
      if (retryAfterMs > 0 && request.headers[headers.deferrable] !== undefined) {
        this.#deferrals.add()
        respondUnprocessed(response, headers.deferred)
      } else if (path === pingPath) respond(response, 204)
      else if (isForApi) this.#serveApi(request, response, portName)
      else void this.#serveRpc(portName, path, request, response)
    } catch (error) {
      if (isForApi) respondTextError(response, error)
      else respondError(response, error)
    }
  }

  #serveApi(request: IncomingMessage, response: ServerResponse, portName: RpcPort): void {
    this.#requireCertificate(portName, request)
    if (this.#isDraining) {
      respondUnprocessed(response, headers.elsewhere)
      return
    }
    if (this.#api === undefined) throw new MusterError('NOT_READY', 'the agent is starting', { status: 503 })
    if (Number(request.headers[headers.hops] ?? 0) > maxHops) {
      throw new MusterError('CLUSTER_LOOP', `the request came through more than ${maxHops} agents`, {
        status: 508,
        hint: 'two agents each treat the other as a server',
      })
    }
    const isWrite = request.method !== 'GET' && request.url !== batchPaths.reads
    // No other server can respond for this agent's own services and checks.
    const isAgentEndpoint = request.url?.startsWith('/v1/agent/') === true
    const inFlight = isWrite ? this.#writesInFlight : isAgentEndpoint ? undefined : this.#readsInFlight
    inFlight?.add(response)
    response.once('close', () => inFlight?.delete(response))
    const { listener, batchHandler } = this.#api
    const serve = (): void => {
      if (!isBatch(request.url)) listener(request, response, portName)
      else
        serveBatch(request, response, batchHandler, portName).catch((error: unknown) => {
          respondTextError(response, error)
        })
    }
    if (this.#redirector === undefined || isAgentEndpoint) serve()
    else this.#redirector.serveOrRedirect(response, isWrite, serve)
  }

  async #serveRpc(portName: RpcPort, path: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const name = path.startsWith(methodPath) ? path.slice(methodPath.length) : ''
    try {
      const method = this.#methods.get(name)
      if (method === undefined || (portName === 'wan' && method.requirements.wan !== true)) {
        throw new MusterError('CLUSTER_UNKNOWN_METHOD', `there is no method "${name.slice(0, 100)}"`, { status: 404 })
      }
      if (method.requirements.from !== 'anyone') this.#requireCertificate(portName, request)
      this.#calls++
      const aborted = new LightSignal()
      response.once('close', () => {
        if (!response.writableFinished) aborted.abort()
      })
      const body = await readJson(request, method.requirements.bodyLimit ?? defaultBodyLimit)
      if (method.requirements.rejectDuringFailover === true)
        await this.#redirector?.admitRpc(response, method.stream !== undefined)
      const call = {
        method: name,
        body,
        token: tokenFromHeader(headerOf(request, tokenHeader)),
        proof: headerOf(request, headers.proof),
      }
      const { authorizer } = this.#options
      const peer = this.#open.get(portName)?.acceptor?.peerOf(request.socket)
      if (!peerMayCall(peer, method.requirements)) throw serversOnlyError(name)
      const isClient = peer !== undefined && peer.kind !== 'server'
      const caller: RpcCaller = {
        address: peerAddress(request.socket) ?? '',
        aborted,
        authorize: () => authorizer.admit(call, method.requirements),
        isServer: () => !isClient && authorizer.isServer(call),
        isClient,
      }
      const { requires } = method.requirements
      if (typeof requires === 'string' || !('checkedByHandler' in requires)) await caller.authorize()
      if (method.stream !== undefined) {
        await writeLines(response, method.stream, body, caller)
        return
      }
      const result = await method.handler?.(body, caller)
      if (result === undefined) respond(response, 204)
      else respond(response, 200, JSON.stringify(result))
    } catch (error) {
      if (!(error instanceof MusterError))
        this.#options.log.error('an RPC failed unexpectedly', {
          method: name,
          error: errorMessage(error),
          stack: error instanceof Error ? error.stack : undefined,
        })
      respondError(response, error)
    }
  }
}

const isBatch = (path: string | undefined): boolean => path === batchPaths.reads || path === batchPaths.writes

const headerOf = (request: IncomingMessage, name: string): string => request.headers[name]?.toString() ?? ''

const portOf = (server: Server): number => (server.address() as AddressInfo | null)?.port ?? 0

import http from 'node:http'
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { tokenFromHeader, tokenHeader } from '../../acl/model/token-header.js'
import type { Clock } from '../../lib/async/clock.js'
import { endInOneWrite } from '../../lib/http/end-in-one-write.js'
import { End } from '../../lib/async/end-signal.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { containExceptions } from '../../lib/net/contain-exceptions.js'
import { networks } from '../../lib/net/networks.js'
import { pause } from '../../lib/async/pause.js'
import { DeduplicatingLog, type Logger, type Metrics } from '../../lib/telemetry/index.js'
import { serveBatch } from './serve-batch.js'
import { cannotListen } from './cannot-listen.js'
import { ConnectionLimit } from './connection-limit.js'
import { Diversion, redirectElsewhere } from './diversion.js'
import { PeerAcceptor, type PeerAcceptorDeps } from './peer-acceptor.js'
import {
  checkProtocol,
  encodeError,
  batchPaths,
  headers,
  methodPath,
  maxHops,
  pingPath,
  protocolRange,
} from './protocol.js'
import { readJson } from './read-json.js'
import { peerMayCall, noCertificateError, serversOnlyError } from './peer-access.js'
import type {
  ApiListener,
  BatchHandler,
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
import { headersTooLarge, isRejected, rejectConnection } from '../../lib/http/reject-connection.js'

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
  readonly authority: RpcAuthorizer
  /** TLS identity and settings; absent if all RPCs are plaintext. */
  readonly secured?: Pick<PeerAcceptorDeps, 'identity' | 'handshakeMs'> | undefined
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
const timingMs = { headers: 10_000, request: 120_000, idle: 90_000, check: 2_000, drain: 2_000, look: 10 }
/** The HTTP API's default, since its requests are forwarded here, plus room for the headers that agents add. */
const maxHeaderBytes = 1024 * 1024 + 16 * 1024
const headerOverflow = headersTooLarge(maxHeaderBytes, 'requests between agents', [
  `${headers.protocol}: ${protocolRange}`,
])
const defaultBodyLimit = 1024 * 1024

/** Creates the server for the cluster and WAN ports. It does not listen until {@link RpcServer.start} is called. */
export const createRpcServer = (options: RpcServerOptions): RpcServer => new ClusterPort(options)

interface Method {
  readonly terms: RpcRequirements
  readonly handler: RpcHandler | undefined
  readonly stream: RpcStreamHandler | undefined
}

class ClusterPort implements RpcServer {
  readonly #options: RpcServerOptions
  readonly #methods = new Map<string, Method>()
  readonly #open = new Map<RpcPort, { readonly server: Server; readonly entrance: PeerAcceptor | undefined }>()
  readonly #refusals: DeduplicatingLog
  #ports = { lan: 0, wan: 0 }
  #api: { readonly listener: ApiListener; readonly batchHandler: BatchHandler } | undefined
  #calls = 0
  /** In-flight API requests that may write. */
  readonly #changes = new Set<ServerResponse>()
  #retired = false
  #diversion: Diversion | undefined
  #perClient: number

  constructor(options: RpcServerOptions) {
    this.#options = options
    this.#perClient = options.connectionsPerClient
    this.#refusals = new DeduplicatingLog(options.log, options.clock)
    options.metrics.counter('cluster.calls', 'RPCs received from other agents', () => this.#calls)
  }

  /** Cached: every response looks up the leader, and querying the OS for the ports would dominate that lookup. */
  get ports(): { readonly lan: number; readonly wan: number } {
    return this.#ports
  }

  handle(method: string, terms: RpcRequirements, handler: RpcHandler): void {
    this.#register(method, { terms, handler, stream: undefined })
  }

  handleStream(method: string, terms: RpcRequirements, stream: RpcStreamHandler): void {
    this.#register(method, { terms, handler: undefined, stream })
  }

  serveApi(listener: ApiListener, batchHandler: BatchHandler = () => undefined): void {
    this.#api = { listener, batchHandler }
  }

  divertBy(failover: Failover): void {
    this.#diversion = new Diversion(failover)
  }

  update(connectionsPerClient: number): void {
    this.#perClient = connectionsPerClient
  }

  async start(): Promise<void> {
    try {
      for (const which of ['lan', 'wan'] as const) {
        if (this.#options[which].port < 0) continue
        const opened = await this.#listen(which)
        this.#open.set(which, opened)
        this.#ports = { ...this.#ports, [which]: portOf(opened.server) }
      }
    } catch (error) {
      await this.close()
      throw error
    }
  }

  async retire(): Promise<void> {
    const { clock } = this.#options
    this.#retired = true
    for (const end = clock.monotonic() + timingMs.drain; this.#changes.size > 0 && clock.monotonic() < end;)
      await pause(clock, timingMs.look)
  }

  async close(): Promise<void> {
    const opened = [...this.#open.values()]
    this.#open.clear()
    this.#ports = { lan: 0, wan: 0 }
    const cut = this.#options.clock.after(timingMs.drain, () => {
      for (const { server, entrance } of opened) {
        server.closeAllConnections()
        entrance?.cut()
      }
    })
    await Promise.all(
      opened.map(
        ({ server, entrance }) =>
          new Promise<void>(resolve => {
            server.close(() => {
              resolve()
            })
            server.closeIdleConnections()
            entrance?.close()
          }),
      ),
    )
    cut.cancel()
  }

  #register(name: string, method: Method): void {
    if (this.#methods.has(name)) throw new MusterError('CLUSTER_INTERNAL', `the method ${name} is registered twice`)
    this.#methods.set(name, method)
  }

  async #listen(which: RpcPort): Promise<{ readonly server: Server; readonly entrance: PeerAcceptor | undefined }> {
    const { bind, port, allowed } = this.#options[which]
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
        this.#receive(which, request, response)
      },
    )
    containExceptions(server, this.#logException)
    const { admit } = new ConnectionLimit(networks(allowed), () => this.#perClient)
    const entrance = this.#createAcceptor(server, which, admit)
    if (entrance === undefined) server.on('connection', admit)
    server.on('clientError', (error: NodeJS.ErrnoException, socket) => {
      if (isRejected(socket)) return
      if (error.code === 'HPE_HEADER_OVERFLOW' && socket.writable) rejectConnection(socket, headerOverflow)
      else socket.destroy()
    })
    await new Promise<void>((resolve, reject) => {
      server.once('error', error => {
        reject(cannotListen(which, bind, port, error))
      })
      server.listen(port, bind, () => {
        resolve()
      })
    })
    const message = which === 'lan' ? 'listening for cluster RPCs' : 'listening for WAN RPCs'
    this.#options.log.info(message, { address: bind, port: portOf(server) })
    return { server, entrance }
  }

  #createAcceptor(server: Server, which: RpcPort, admit: (socket: Socket) => void): PeerAcceptor | undefined {
    const { secured } = this.#options
    if (secured === undefined) return undefined
    return new PeerAcceptor(server, {
      ...secured,
      clock: this.#options.clock,
      // Only servers communicate across datacenters.
      trusted: which === 'wan' ? 'remote-servers' : 'agents',
      admit,
      threw: this.#logException,
      refused: (reason, caller) => {
        this.#logRejection(which, reason, caller)
      },
    })
  }

  readonly #logException = (error: string): void => {
    this.#refusals.tell('error', 'failed to serve a cluster connection', error, { error })
  }

  #logRejection(which: RpcPort, { code, message, hint }: MusterError, caller: string): void {
    const fields = { port: which, caller, reason: message, ...(hint !== undefined && { remedy: hint }) }
    this.#refusals.tell('warn', 'rejected agent connection', code, fields)
  }

  /** Rejects an agent without a certificate, which may call only public methods. */
  #requireCertificate(which: RpcPort, { socket }: IncomingMessage): void {
    if (this.#open.get(which)?.entrance?.peerOf(socket)?.kind !== 'applicant') return
    const reason = noCertificateError()
    this.#logRejection(which, reason, socket.remoteAddress ?? '')
    throw reason
  }

  #receive(which: RpcPort, request: IncomingMessage, response: ServerResponse): void {
    const path = request.url ?? '/'
    const isForApi = path.startsWith('/v1/') || isBatch(path)
    response.setHeader(headers.protocol, protocolRange)
    try {
      checkProtocol(
        request.headers[headers.protocol]?.toString(),
        `the caller at ${request.socket.remoteAddress ?? ''}`,
      )
      if (path === pingPath) respond(response, 204)
      else if (isForApi) this.#serveApi(request, response, which)
      else void this.#call(which, path, request, response)
    } catch (error) {
      if (isForApi) respondTextError(response, error)
      else respondError(response, error)
    }
  }

  #serveApi(request: IncomingMessage, response: ServerResponse, which: RpcPort): void {
    this.#requireCertificate(which, request)
    if (this.#retired) {
      redirectElsewhere(response)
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
    if (isWrite) {
      this.#changes.add(response)
      response.once('close', () => this.#changes.delete(response))
    }
    const { listener, batchHandler } = this.#api
    const serve = (): void => {
      if (!isBatch(request.url)) listener(request, response, which)
      else
        serveBatch(request, response, batchHandler, which).catch((error: unknown) => {
          respondTextError(response, error)
        })
    }
    // No other server can respond for this agent's own services and checks.
    if (this.#diversion === undefined || request.url?.startsWith('/v1/agent/') === true) serve()
    else this.#diversion.request(response, isWrite, serve)
  }

  async #call(which: RpcPort, path: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const name = path.startsWith(methodPath) ? path.slice(methodPath.length) : ''
    try {
      const method = this.#methods.get(name)
      if (method === undefined || (which === 'wan' && method.terms.wan !== true)) {
        throw new MusterError('CLUSTER_UNKNOWN_METHOD', `there is no method "${name.slice(0, 100)}"`, { status: 404 })
      }
      if (method.terms.from !== 'anyone') this.#requireCertificate(which, request)
      this.#calls++
      const aborted = new End()
      response.once('close', () => {
        if (!response.writableFinished) aborted.abort()
      })
      const body = await readJson(request, method.terms.bodyLimit ?? defaultBodyLimit)
      if (method.terms.anyServer === true) await this.#diversion?.call(response, method.stream !== undefined)
      const call = {
        method: name,
        body,
        token: tokenFromHeader(headerOf(request, tokenHeader)),
        proof: headerOf(request, headers.proof),
      }
      const { authority } = this.#options
      const peer = this.#open.get(which)?.entrance?.peerOf(request.socket)
      if (!peerMayCall(peer, method.terms)) throw serversOnlyError(name)
      const isClient = peer !== undefined && peer.kind !== 'server'
      const caller: RpcCaller = {
        address: request.socket.remoteAddress ?? '',
        aborted,
        who: () => authority.admit(call, method.terms),
        isServer: () => !isClient && authority.isServer(call),
        isClient,
      }
      const { needs } = method.terms
      if (typeof needs === 'string' || !('decidedInside' in needs)) await caller.who()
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

function respond(response: ServerResponse, status: number, json?: string): void {
  if (response.destroyed || response.headersSent) return
  if (json === undefined) response.writeHead(status).end()
  else {
    const body = Buffer.from(json)
    endInOneWrite(
      response.writeHead(status, { 'content-type': 'application/json', 'content-length': body.length }),
      body,
    )
  }
}

function respondError(response: ServerResponse, error: unknown): void {
  if (response.destroyed || response.headersSent) return
  const { status, json } = encodeError(error)
  response.setHeader(headers.error, '1')
  // Do not read the rest of the request's body.
  if (!response.req.complete) response.setHeader('connection', 'close')
  respond(response, status, json)
}

/** Writes an error in the HTTP API's format, since it reaches the original client. */
function respondTextError(response: ServerResponse, error: unknown): void {
  const { status, hint } = error instanceof MusterError ? error : { status: 500, hint: undefined }
  const bytes = Buffer.from(hint === undefined ? errorMessage(error) : `${errorMessage(error)}\n${hint}`)
  if (!response.req.complete) response.setHeader('connection', 'close')
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', 'content-length': bytes.length })
  response.end(bytes)
}

import { hostPort } from '../../lib/net/host-port.js'
import { once } from 'node:events'
import http from 'node:http'
import type { RequestListener, Server } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import { containExceptions } from '../../lib/net/contain-exceptions.js'
import { listenErrorHint } from '../../lib/net/listen-hint.js'
import type { Settings } from '../../config/index.js'
import { TlsAcceptor, type CertificateReloader } from '../../lib/tls/index.js'
import type { ClientConnections } from './client-connections.js'
import { currentResponse } from './pipeline-queue.js'
import { allowHalfOpenClients } from './half-open.js'
import {
  headersTooLarge,
  isRejected,
  rawResponse,
  rejectConnection,
  uploadLingerMs,
} from '../../lib/http/reject-connection.js'
import { listenTcp } from '../../lib/net/listen.js'
import { onReadTimeout, timeoutOptions, withWriteTimeout } from './timeouts.js'
import { clearSocketFile, setSocketPermissions } from './unix-socket.js'
import { unencodedUrlResponse, type ParseError } from './unencoded-url.js'

/** For a Unix socket, `host` is the path and `port` is 0. */
export interface BoundAddress {
  readonly kind: 'tcp' | 'unix'
  readonly scheme: 'http' | 'https'
  readonly host: string
  readonly port: number
  /** `http://127.0.0.1:8500`, `https://127.0.0.1:8501`, `unix:///run/muster.sock` */
  readonly url: string
}

/** Returns the `-http-addr` with which a command on this machine reaches the API, if the API listens. */
export function localApiAddress(addresses: readonly BoundAddress[]): string | undefined {
  const address = addresses.find(({ scheme }) => scheme === 'http') ?? addresses[0]
  const url = address?.url.replace('//0.0.0.0:', '//127.0.0.1:').replace('//[::]:', '//127.0.0.1:')
  return url?.replace(/^http:\/\//, '')
}

export interface ListenerHandlers {
  readonly request: RequestListener
  readonly connections: Pick<ClientConnections, 'add' | 'secured'>
  readonly handshakeFailed: (reason: string, client: string) => void
  /** Called with an exception that a listener threw. */
  readonly failed: (error: string) => void
}

export interface HttpListener {
  readonly server: Server
  readonly address: BoundAddress
  /** The TLS acceptor in front of an HTTPS server. */
  readonly acceptor: TlsAcceptor | undefined
}

type Scheme = 'http' | 'https'

/**
 * The length of the accept queue, which the kernel lowers to its own maximum. A program that starts its watches can
 * overflow the default of 511, and other programs then wait for seconds until TCP repeats their attempt to connect.
 */
const backlog = 65_535

/** Starts listening on one address. Rejects with MusterError HTTP_LISTEN, which has the address and the cause. */
export type OpenListener = (scheme: Scheme, address: string) => Promise<HttpListener>

/** @param certificates for the HTTPS API */
export const listenerOpener =
  (settings: Settings, handlers: ListenerHandlers, certificates: CertificateReloader): OpenListener =>
  async (scheme, address) => {
    const server = createApiServer(settings, handlers.request)
    containExceptions(server, handlers.failed)
    const acceptor = scheme === 'http' ? undefined : attachTlsAcceptor(server, settings, handlers, certificates)
    server.prependListener('connection', (socket: Socket) => {
      handlers.connections.add(socket, acceptor === undefined)
    })
    return { server, acceptor, address: await listen(server, scheme, address, settings) }
  }

/** Listens on `addresses.http` and `addresses.https`, except for `skipped`. If one fails, closes the others. */
export async function openListeners(
  { ports, addresses }: Settings,
  openListener: OpenListener,
  skipped: ReadonlySet<string>,
): Promise<readonly HttpListener[]> {
  const open: HttpListener[] = []
  try {
    for (const scheme of ['http', 'https'] as const)
      for (const address of ports[scheme] < 0 ? [] : addresses[scheme])
        if (!skipped.has(address)) open.push(await openListener(scheme, address))
    return open
  } catch (error) {
    for (const { server } of open) server.close()
    throw error
  }
}

/** Creates an API server with the common limits. Does not start listening. */
function createApiServer({ http: config }: Settings, handler: RequestListener): Server {
  const server = http.createServer(
    { ...timeoutOptions(config), maxHeaderSize: config.maxHeaderBytes, noDelay: true },
    withWriteTimeout(handler, config),
  )
  server.on('clientError', (error, socket) => {
    const reject = (): void => {
      rejectMalformed(error, socket, server, config.maxHeaderBytes)
    }
    if (errorCode(error) === 'ERR_HTTP_REQUEST_TIMEOUT')
      onReadTimeout(currentResponse(socket), server.requestTimeout, reject)
    else reject()
  })
  allowHalfOpenClients(server)
  return server
}

/** Requires a TLS handshake before a connection reaches the server. */
function attachTlsAcceptor(
  server: Server,
  settings: Settings,
  { connections, handshakeFailed, failed }: ListenerHandlers,
  certificates: CertificateReloader,
): TlsAcceptor {
  // Give the server's own listener, which parses requests, the TLS sockets instead of the raw ones.
  const serve = server.listeners('connection')
  server.removeAllListeners('connection')
  const acceptor = new TlsAcceptor({
    certificates,
    handshakeMs: settings.limits.httpsHandshakeTimeout,
    onConnection: socket => {
      connections.secured(socket)
      for (const listener of serve) listener.call(server, socket)
    },
    onPlaintext: rejectPlaintext,
    onHandshakeError: handshakeFailed,
    onException: failed,
  })
  server.on('connection', (socket: Socket) => {
    acceptor.accept(socket)
  })
  return acceptor
}

async function listen(server: Server, scheme: Scheme, address: string, settings: Settings): Promise<BoundAddress> {
  const port = settings.ports[scheme]
  const path = address.startsWith('unix://') ? address.slice('unix://'.length) : undefined
  if (path !== undefined) await clearSocketFile(path)
  try {
    await (path === undefined ? listenTcp(server, address, port, backlog) : once(server.listen(path), 'listening'))
  } catch (error) {
    const location = path === undefined ? hostPort(address, port) : address
    const message = `cannot listen for ${scheme.toUpperCase()} on ${location}: ${errorMessage(error)}`
    throw new MusterError('HTTP_LISTEN', message, { cause: error, hint: listenHint(error, scheme, address, path) })
  }
  if (path !== undefined) {
    try {
      await setSocketPermissions(path, settings.unixSockets)
    } catch (error) {
      // The server is already listening, without the configured socket permissions.
      server.close()
      throw error
    }
    return { kind: 'unix', scheme, host: path, port: 0, url: `unix://${path}` }
  }
  const bound = server.address() as AddressInfo
  const { address: host } = bound
  return { kind: 'tcp', scheme, host, port: bound.port, url: `${scheme}://${hostPort(host, bound.port)}` }
}

function listenHint(error: unknown, scheme: Scheme, address: string, path: string | undefined): string {
  if (path !== undefined)
    return `set addresses.${scheme} to a socket in an existing directory that the agent can write to`
  return listenErrorHint(error, {
    host: address,
    addressKeys: `addresses.${scheme} or client_addr (-client)`,
    portKey: `ports.${scheme} (-${scheme}-port)`,
  })
}

/** Responds to bytes that Node.js cannot parse, or closes the connection if a response has already started. */
function rejectMalformed(error: ParseError, socket: Duplex, server: Server, maxHeaderBytes: number): void {
  if (isRejected(socket)) return
  if (error.code === 'ECONNRESET' || !socket.writable || currentResponse(socket)?.headersSent === true) socket.destroy()
  else if (error.code === 'HPE_HEADER_OVERFLOW')
    rejectConnection(socket, headersTooLarge(maxHeaderBytes, 'http_config.max_header_bytes'), uploadLingerMs)
  else if (error.code === 'ERR_HTTP_REQUEST_TIMEOUT') rejectConnection(socket, timedOut(server))
  else rejectConnection(socket, unencodedUrlResponse(error) ?? rawResponse('400 Bad Request', ''))
}

const timedOut = ({ headersTimeout, requestTimeout }: Server) =>
  rawResponse(
    '408 Request Timeout',
    `Request too slow, max time: ${headersTimeout / 1000}s for the headers, ${requestTimeout / 1000}s in all.`,
  )

/** Matches Go's response, which Go clients recognize. */
const plaintextResponse = 'HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n'

/**
 * Tells a plaintext HTTP client that the port requires HTTPS. Closes the connection if the data does not look like
 * HTTP.
 */
function rejectPlaintext(socket: Socket, first: Buffer): void {
  if (/^[A-Z]/.test(first.toString('latin1', 0, 1))) rejectConnection(socket, plaintextResponse)
  else socket.destroy()
}

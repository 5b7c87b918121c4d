import { hostPort } from '../../common/host-port.js'
import http from 'node:http'
import type { RequestListener, Server } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { MusterError, errorMessage } from '../../common/errors.js'
import { listenRemedy } from '../../common/listen-remedy.js'
import type { Settings } from '../../config/index.js'
import { TlsDoor, type KeptCertificates } from '../../tls/index.js'
import { currentResponse } from './answer-order.js'
import { answerHalfOpen } from './half-open.js'
import { headersTooLarge, isRejected, rawResponse, rejectConnection } from '../../common/reject-connection.js'
import { clearSocketFile, ownSocketFile } from './unix-socket.js'

/** Where a listener can be reached. For a unix socket `host` is its path and `port` 0. */
export interface BoundAddress {
  readonly kind: 'tcp' | 'unix'
  readonly scheme: 'http' | 'https'
  readonly host: string
  readonly port: number
  /** `http://127.0.0.1:8500`, `https://127.0.0.1:8501`, `unix:///run/muster.sock` */
  readonly url: string
}

/** What answers on a listener. */
export interface ListenerHandlers {
  readonly request: RequestListener
  /** Counts a new connection in; false: its client has too many. */
  readonly admit: (socket: Socket) => boolean
  /** Answers a connection in the clear that was not admitted. */
  readonly refuse: (socket: Socket) => void
  readonly handshakeFailed: (reason: string, client: string) => void
}

/** One server that listens, and where. */
export interface Listener {
  readonly server: Server
  readonly address: BoundAddress
  /** Stands before the server where it takes TLS. */
  readonly door: TlsDoor | undefined
}

/** A header must be here within this time, a whole request within the next. Milliseconds. */
const timingMs = { headers: 10_000, request: 60_000, idle: 120_000, check: 2_000 }

/** The API in the clear, or over TLS. */
type Scheme = 'http' | 'https'

/**
 * Listens on every address of `addresses.http` and `addresses.https`. All or nothing: when one cannot be had, those
 * already open are closed again.
 * @param certificates of the HTTPS API
 * @throws MusterError HTTP_LISTEN naming the address and why
 */
export async function openListeners(
  settings: Settings,
  handlers: ListenerHandlers,
  certificates: KeptCertificates,
): Promise<readonly Listener[]> {
  const { ports, addresses } = settings
  const open: Listener[] = []
  try {
    for (const scheme of ['http', 'https'] as const) {
      if (ports[scheme] < 0) continue
      for (const address of addresses[scheme]) {
        const server = createApiServer(settings, handlers.request)
        const door = scheme === 'http' ? undefined : doorTo(server, settings, handlers, certificates)
        if (door === undefined) server.on('connection', plainly(handlers))
        open.push({ server, door, address: await listen(server, scheme, address, settings) })
      }
    }
    return open
  } catch (error) {
    for (const { server } of open) server.close()
    throw error
  }
}

/** A server of the API that does not listen yet, with the limits that all of them have. */
function createApiServer({ http: { maxHeaderBytes } }: Settings, answer: RequestListener): Server {
  const server = http.createServer(
    {
      headersTimeout: timingMs.headers,
      requestTimeout: timingMs.request,
      keepAliveTimeout: timingMs.idle,
      connectionsCheckingInterval: timingMs.check,
      maxHeaderSize: maxHeaderBytes,
      noDelay: true,
    },
    answer,
  )
  server.on('clientError', (error, socket) => {
    rejectMalformed(error, socket, maxHeaderBytes)
  })
  answerHalfOpen(server)
  return server
}

const plainly =
  ({ admit, refuse }: ListenerHandlers) =>
  (socket: Socket): void => {
    if (!admit(socket)) refuse(socket)
  }

/** Lets connections to a server only through a handshake. */
function doorTo(
  server: Server,
  settings: Settings,
  { admit, handshakeFailed }: ListenerHandlers,
  certificates: KeptCertificates,
): TlsDoor {
  // The server's own listener, which reads requests, is given the connections behind the door in place of those before.
  const serve = server.listeners('connection')
  server.removeAllListeners('connection')
  const door = new TlsDoor({
    certificates,
    handshakeMs: settings.limits.httpsHandshakeTimeout,
    enter: socket => {
      for (const listener of serve) listener.call(server, socket)
    },
    clearText: refuseClearText,
    failed: handshakeFailed,
  })
  server.on('connection', (socket: Socket) => {
    if (admit(socket)) door.take(socket)
    else socket.destroy()
  })
  return door
}

async function listen(server: Server, scheme: Scheme, address: string, settings: Settings): Promise<BoundAddress> {
  const port = settings.ports[scheme]
  const path = address.startsWith('unix://') ? address.slice('unix://'.length) : undefined
  if (path !== undefined) await clearSocketFile(path)
  await new Promise<void>((resolve, reject) => {
    server.once('error', error => {
      const place = path === undefined ? hostPort(address, port) : address
      reject(
        new MusterError(
          'HTTP_LISTEN',
          `cannot listen for ${scheme.toUpperCase()} on ${place}: ${errorMessage(error)}`,
          { cause: error, hint: remedy(error, scheme, address, path) },
        ),
      )
    })
    const ready = (): void => {
      resolve()
    }
    if (path === undefined) server.listen(port, address, ready)
    else server.listen(path, ready)
  })
  if (path !== undefined) {
    try {
      await ownSocketFile(path, settings.unixSockets)
    } catch (error) {
      // It listens already, for whomever the system lets in.
      server.close()
      throw error
    }
    return { kind: 'unix', scheme, host: path, port: 0, url: `unix://${path}` }
  }
  const bound = server.address() as AddressInfo
  const { address: host } = bound
  return { kind: 'tcp', scheme, host, port: bound.port, url: `${scheme}://${hostPort(host, bound.port)}` }
}

function remedy(error: unknown, scheme: Scheme, address: string, path: string | undefined): string {
  if (path !== undefined) return `set addresses.${scheme} to a socket in an existing directory that the agent can write to`
  return listenRemedy(error, {
    host: address,
    addressKeys: `addresses.${scheme} or client_addr (-client)`,
    portKey: `ports.${scheme} (-${scheme}-port)`,
  })
}

/** Responds to bytes that Node.js cannot parse, or closes the connection if a response has already started. */
function rejectMalformed(error: NodeJS.ErrnoException, socket: Duplex, maxHeaderBytes: number): void {
  if (isRejected(socket)) return
  if (error.code === 'ECONNRESET' || !socket.writable || currentResponse(socket)?.headersSent === true) socket.destroy()
  else if (error.code === 'HPE_HEADER_OVERFLOW')
    rejectConnection(socket, headersTooLarge(maxHeaderBytes, 'http_config.max_header_bytes'))
  else if (error.code === 'ERR_HTTP_REQUEST_TIMEOUT') rejectConnection(socket, timedOut)
  else rejectConnection(socket, rawResponse('400 Bad Request', ''))
}

const timedOut = rawResponse(
  '408 Request Timeout',
  `Request too slow, max time: ${timingMs.headers / 1000}s for the headers, ${timingMs.request / 1000}s in all.`,
)

/** Go's answer, by which its clients tell what is wrong. */
const clearTextRefusal = 'HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n'

/** Tells a client that speaks HTTP what the port speaks; what does not begin as HTTP does gets no answer. */
function refuseClearText(socket: Socket, first: Buffer): void {
  if (/^[A-Z]/.test(first.toString('latin1', 0, 1))) rejectConnection(socket, clearTextRefusal)
  else socket.destroy()
}

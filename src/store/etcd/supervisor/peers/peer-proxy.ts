import http from 'node:http'
import net, { type AddressInfo } from 'node:net'
import { pipeline, type Duplex } from 'node:stream'
import { containExceptions } from '../../../../lib/net/contain-exceptions.js'
import { parseHostPort } from '../../../../lib/net/host-port.js'
import type { Logger } from '../../../../lib/telemetry/index.js'

const dialTimeoutMs = 5000

/**
 * The HTTP proxy (etcd's `HTTP_PROXY` and `HTTPS_PROXY`) for its peer traffic while members have addresses other than
 * the ones etcd has stored. It forwards requests for a stored address to the current one, and tunnels encrypted
 * connections unchanged. It listens on loopback and connects only to members, so it exposes nothing new.
 */
export class PeerProxy {
  readonly #server: http.Server
  readonly #agent = new http.Agent({ keepAlive: true })
  readonly #tunnels = new Set<Duplex>()
  /** Maps each `host:port` that etcd has stored to the current address. */
  #routes: ReadonlyMap<string, string> = new Map()

  private constructor() {
    // Peer streams last for days, so leave connection timeouts to etcd.
    this.#server = http.createServer(
      { requestTimeout: 0, headersTimeout: 10_000, keepAliveTimeout: 0, noDelay: true },
      (request, response) => {
        this.#forward(request, response)
      },
    )
    this.#server.on('connect', (request, socket, head) => {
      this.#tunnel(request.url ?? '', socket, head)
    })
    this.#server.timeout = 0
    this.#server.unref()
  }

  /** Listens on the port, or on any free port if it is 0. Rejects with the system error. */
  static open(port: number, log: Logger): Promise<PeerProxy> {
    const proxy = new PeerProxy()
    containExceptions(proxy.#server, error => {
      log.warn('failed to forward a Raft connection', { error })
    })
    return new Promise((resolve, reject) => {
      proxy.#server.once('error', reject)
      proxy.#server.listen(port, '127.0.0.1', () => {
        resolve(proxy)
      })
    })
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  /** Replaces the routing table, which maps each `host:port` that etcd has stored for a member to its current one. */
  setRoutes(routes: ReadonlyMap<string, string>): void {
    this.#routes = routes
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
    for (const socket of this.#tunnels) socket.destroy()
    this.#agent.destroy()
  }

  /** Returns the current address for a stored member address; undefined for any other address. */
  #targetOf(stored: string): { readonly host: string; readonly port: number } | undefined {
    const target = this.#routes.get(stored)
    return target === undefined ? undefined : parseHostPort(target, 0)
  }

  /** Tunnels an encrypted connection from etcd to a member. */
  #tunnel(stored: string, client: Duplex, head: Buffer): void {
    // This socket has no other error listener.
    client.on('error', () => client.destroy())
    const target = this.#targetOf(stored)
    if (target === undefined) {
      client.end('HTTP/1.1 502 Bad Gateway\r\n\r\n')
      return
    }
    const upstream = net.connect({ ...target, noDelay: true })
    for (const socket of [client, upstream]) {
      this.#tunnels.add(socket)
      socket.once('close', () => this.#tunnels.delete(socket))
    }
    upstream.setTimeout(dialTimeoutMs, () => upstream.destroy())
    upstream.once('connect', () => {
      upstream.setTimeout(0)
      client.write('HTTP/1.1 200 Connection established\r\n\r\n')
      upstream.write(head)
      // Since Node.js 23, `pipeline` throws if a destination is destroyed.
      if (!client.destroyed && !upstream.destroyed) pipeline(client, upstream, client, () => undefined)
    })
    upstream.once('error', () => {
      client.end('HTTP/1.1 502 Bad Gateway\r\n\r\n')
    })
    upstream.once('close', () => client.destroy())
    client.once('close', () => upstream.destroy())
  }

  #forward(request: http.IncomingMessage, response: http.ServerResponse): void {
    const url = URL.canParse(request.url ?? '') ? new URL(request.url ?? '') : undefined
    const target =
      url === undefined ? undefined : this.#targetOf(`${url.hostname}:${url.port === '' ? '80' : url.port}`)
    if (url === undefined || target === undefined) {
      request.resume()
      // Never respond with 403 or 410: etcd would conclude that its cluster has removed it.
      response.writeHead(502).end('not a member of the cluster\n')
      return
    }
    const { 'proxy-connection': _connection, 'proxy-authorization': _authorization, ...headers } = request.headers
    const upstream = http.request({
      agent: this.#agent,
      ...target,
      method: request.method,
      path: url.pathname + url.search,
      headers,
      setHost: false,
    })
    upstream.setNoDelay(true)
    const dialTimer = setTimeout(() => {
      upstream.destroy(new Error('connection timed out'))
    }, dialTimeoutMs)
    upstream.once('socket', socket => {
      if (socket.connecting)
        socket.once('connect', () => {
          clearTimeout(dialTimer)
        })
      else clearTimeout(dialTimer)
    })
    upstream.once('close', () => {
      clearTimeout(dialTimer)
    })
    upstream.once('response', upstreamResponse => {
      if (response.destroyed) return
      response.writeHead(upstreamResponse.statusCode ?? 502, upstreamResponse.headers)
      response.flushHeaders()
      pipeline(upstreamResponse, response, () => {
        upstream.destroy()
      })
    })
    upstream.once('error', () => {
      if (response.headersSent) response.destroy()
      else response.writeHead(502).end('the member cannot be reached\n')
    })
    response.once('close', () => {
      if (!response.writableFinished) upstream.destroy()
    })
    pipeline(request, upstream, () => undefined)
  }
}

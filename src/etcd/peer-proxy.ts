import http from 'node:http'
import net, { type AddressInfo } from 'node:net'
import { pipeline, type Duplex } from 'node:stream'
import { parseHostPort } from '../common/host-port.js'

/** Milliseconds that connecting to a member may take. */
const dialTimeoutMs = 5000

/**
 * A proxy for etcd's calls to its peers while they have other addresses than etcd has stored: it forwards a call to the
 * stored address to the present one, and an encrypted connection as it is. It listens on the loopback interface and
 * reaches members only, so it opens no new way into the cluster.
 */
export class PeerProxy {
  readonly #server: http.Server
  readonly #agent = new http.Agent({ keepAlive: true })
  readonly #tunnels = new Set<Duplex>()
  /** From `host:port` as etcd knows it to where it is. */
  #routes: ReadonlyMap<string, string> = new Map()

  private constructor() {
    // Streams between members live for days, and etcd decides how long its connections do.
    this.#server = http.createServer(
      { requestTimeout: 0, headersTimeout: 10_000, keepAliveTimeout: 0, noDelay: true },
      (request, response) => {
        this.#forward(request, response)
      },
    )
    this.#server.on('connect', (request, socket, first) => {
      this.#tunnel(request.url ?? '', socket, first)
    })
    this.#server.timeout = 0
    this.#server.unref()
  }

  /** Listens on a certain port, or with 0 on any. Rejects with the system's error. */
  static open(port: number): Promise<PeerProxy> {
    const proxy = new PeerProxy()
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

  /** Sets which addresses are reached, and where they are now. */
  route(routes: ReadonlyMap<string, string>): void {
    this.#routes = routes
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
    for (const socket of this.#tunnels) socket.destroy()
    this.#agent.destroy()
  }

  /** Where a member is whose address etcd has stored; undefined for any other address. */
  #placeOf(stored: string): { readonly host: string; readonly port: number } | undefined {
    const target = this.#routes.get(stored)
    return target === undefined ? undefined : parseHostPort(target, 0)
  }

  /** Connects etcd with a member that it talks to encrypted. */
  #tunnel(stored: string, near: Duplex, first: Buffer): void {
    // Nobody else hears of its errors.
    near.on('error', () => near.destroy())
    const place = this.#placeOf(stored)
    if (place === undefined) {
      near.end('HTTP/1.1 502 Bad Gateway\r\n\r\n')
      return
    }
    const far = net.connect({ ...place, noDelay: true })
    for (const socket of [near, far]) {
      this.#tunnels.add(socket)
      socket.once('close', () => this.#tunnels.delete(socket))
    }
    far.setTimeout(dialTimeoutMs, () => far.destroy())
    far.once('connect', () => {
      far.setTimeout(0)
      near.write('HTTP/1.1 200 Connection established\r\n\r\n')
      far.write(first)
      pipeline(near, far, near, () => undefined)
    })
    far.once('error', () => {
      near.end('HTTP/1.1 502 Bad Gateway\r\n\r\n')
    })
    far.once('close', () => near.destroy())
    near.once('close', () => far.destroy())
  }

  #forward(request: http.IncomingMessage, response: http.ServerResponse): void {
    const url = URL.canParse(request.url ?? '') ? new URL(request.url ?? '') : undefined
    const place = url === undefined ? undefined : this.#placeOf(`${url.hostname}:${url.port === '' ? '80' : url.port}`)
    if (url === undefined || place === undefined) {
      request.resume()
      // Never answer 403 or 410: etcd would conclude that its cluster has removed it.
      response.writeHead(502).end('not a member of the cluster\n')
      return
    }
    const { 'proxy-connection': _connection, 'proxy-authorization': _authorization, ...headers } = request.headers
    const onward = http.request({
      agent: this.#agent,
      ...place,
      method: request.method,
      path: url.pathname + url.search,
      headers,
      setHost: false,
    })
    onward.setNoDelay(true)
    const late = setTimeout(() => {
      onward.destroy(new Error('connection timed out'))
    }, dialTimeoutMs)
    onward.once('socket', socket => {
      if (socket.connecting)
        socket.once('connect', () => {
          clearTimeout(late)
        })
      else clearTimeout(late)
    })
    onward.once('close', () => {
      clearTimeout(late)
    })
    onward.once('response', answer => {
      response.writeHead(answer.statusCode ?? 502, answer.headers)
      response.flushHeaders()
      pipeline(answer, response, () => {
        onward.destroy()
      })
    })
    onward.once('error', () => {
      if (response.headersSent) response.destroy()
      else response.writeHead(502).end('the member cannot be reached\n')
    })
    response.once('close', () => {
      if (!response.writableFinished) onward.destroy()
    })
    pipeline(request, onward, () => undefined)
  }
}

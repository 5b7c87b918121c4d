import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import http from 'node:http'
import http2 from 'node:http2'
import net from 'node:net'
import tls from 'node:tls'
import { testCa } from '../../../support/test-ca.js'

const tlsHandshake = 0x16
const tlsServer = tls.createServer(testCa().sign('application'), socket => socket.on('error', () => undefined).resume())

/** Responds to every gRPC call with SERVING. */
const grpcServer = http2.createServer((_, response) => {
  response.setHeader('content-type', 'application/grpc')
  response.addTrailers({ 'grpc-status': '0' })
  response.end(Buffer.from([0, 0, 0, 0, 2, 8, 1]))
})

/** The target of network checks. On each of its ports, it serves UDP, HTTP, gRPC and TLS. */
export class Application {
  isPrimary = false
  readonly #address: string
  readonly #ports: readonly number[]
  readonly #connections = new Set<net.Socket>()
  #listeners: { close(callback: () => void): unknown }[] = []
  readonly #httpServer = http.createServer((request, response) => {
    const [route] = (request.url ?? '').split('?')
    request.resume()
    response.writeHead(route === '/health' || (route === '/primary' && this.isPrimary) ? 200 : 503).end()
  })

  constructor(address: string, ports: readonly number[]) {
    this.#address = address
    this.#ports = ports
  }

  async start(): Promise<void> {
    if (this.#listeners.length > 0) return
    for (const port of this.#ports) {
      const tcp = net.createServer(socket => {
        this.#accept(socket)
      })
      const udp = createSocket('udp4').on('message', (message, peer) => {
        udp.send(message, peer.port, peer.address)
      })
      this.#listeners.push(tcp, udp)
      await Promise.all([
        once(tcp.listen(port, this.#address), 'listening'),
        once(udp.bind(port, this.#address), 'listening'),
      ])
    }
  }

  async stop(): Promise<void> {
    const closed = this.#listeners.map(listener => new Promise<void>(resolve => listener.close(resolve)))
    this.#listeners = []
    for (const socket of this.#connections) socket.destroy()
    await Promise.all(closed)
  }

  /** The first bytes identify the protocol. */
  #accept(socket: net.Socket): void {
    this.#connections.add(socket)
    socket.on('close', () => this.#connections.delete(socket)).on('error', () => undefined)
    socket.once('readable', () => {
      const start = socket.read() as Buffer | null
      if (start === null) return
      socket.unshift(start)
      if (start[0] === tlsHandshake) tlsServer.emit('connection', socket)
      else if (start.toString('latin1').startsWith('PRI')) grpcServer.emit('connection', socket)
      else this.#httpServer.emit('connection', socket)
    })
  }
}

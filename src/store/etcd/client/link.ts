import net from 'node:net'
import tls from 'node:tls'
import { GrpcConnection } from '../../../lib/grpc/connection.js'
import type { EtcdConnection } from './types.js'

/** etcd rejects pings sent more often than every 5 seconds. */
const keepAlive = { intervalMs: 10_000, timeoutMs: 3000 }

const dialTimeoutMs = 3000
const defaultPort = 2379

/**
 * The connection to one endpoint. Connects on the first call, and again on the first call after a failure. Has no
 * backoff, since callers wait before retrying.
 */
export class Link {
  /** `http(s)://host:port` or `unix:///path/of/socket`. */
  readonly endpoint: string
  readonly #tls: EtcdConnection['tls']
  #current: GrpcConnection | undefined

  constructor(endpoint: string, connection: EtcdConnection) {
    this.endpoint = endpoint
    this.#tls = connection.tls
  }

  connection(): GrpcConnection {
    if (this.#current?.isUsable === true) return this.#current
    const name = this.endpoint
    const isUnix = name.startsWith('unix:')
    const url = new URL(isUnix ? 'http://localhost' : name)
    const socket = isUnix ? net.connect(name.replace(/^unix:(?:\/\/)?/, '')) : this.#dial(url)
    this.#current = new GrpcConnection(socket, { name, origin: url.origin, timeoutMs: dialTimeoutMs, keepAlive })
    return this.#current
  }

  close(): void {
    this.#current?.close()
  }

  #dial({ protocol, hostname, port }: URL): net.Socket {
    const host = hostname.replace(/^\[|\]$/g, '')
    const at = { host, port: port === '' ? defaultPort : Number(port) }
    if (protocol !== 'https:') return net.connect(at)
    const { ca, cert, key } = this.#tls ?? {}
    return tls.connect({
      ...at,
      ...(net.isIP(host) === 0 && { servername: host }),
      ca,
      cert,
      key,
      ALPNProtocols: ['h2'],
    })
  }
}

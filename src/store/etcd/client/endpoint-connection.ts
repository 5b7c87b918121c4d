import { GrpcConnection } from '../../../lib/grpc/connection.js'
import { bareHost, portOf } from '../../../lib/http/http-url.js'
import type { DialTarget } from '../../../lib/net/dial.js'
import type { EtcdConnection } from './types.js'

/** etcd rejects pings sent more often than every 5 seconds. */
const keepAlive = { intervalMs: 10_000, timeoutMs: 3000 }

const dialTimeoutMs = 3000

/**
 * The gRPC connection to one etcd endpoint. Connects on the first call, and again on the first call after a failure.
 * Has no backoff, since callers wait before retrying.
 */
export class EndpointConnection {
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
    const origin = name.startsWith('unix:') ? 'http://localhost' : new URL(name).origin
    this.#current = new GrpcConnection(dialTargetOf(name, this.#tls), {
      name,
      origin,
      timeoutMs: dialTimeoutMs,
      keepAlive,
    })
    return this.#current
  }

  close(): void {
    this.#current?.close()
  }
}

export function dialTargetOf(endpoint: string, files: EtcdConnection['tls']): DialTarget {
  if (endpoint.startsWith('unix:')) return { socketPath: endpoint.replace(/^unix:(?:\/\/)?/, '') }
  const url = new URL(endpoint)
  const { ca, cert, key } = files ?? {}
  const tls = url.protocol === 'https:' ? { ca, cert, key, ALPNProtocols: ['h2'] } : undefined
  return { host: bareHost(url), port: portOf({ url }), tls }
}

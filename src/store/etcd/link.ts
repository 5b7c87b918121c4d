import { systemClock } from '../../common/clock.js'
import { authorityOf, dial, type Dialling } from './grpc/dial.js'
import { GrpcFault, grpcCode } from './grpc/fault.js'
import { encodeHeaders } from './grpc/hpack.js'
import type { Http2Connection, KeepAlive } from './grpc/http2-connection.js'
import type { EtcdConnection } from './types.js'

/** etcd rejects pings sent more often than every 5 seconds. */
const keepAlive: KeepAlive = { intervalMs: 10_000, timeoutMs: 3000 }

const dialTimeoutMs = 3000

/** Maximum cached header blocks. Only changing auth tokens can exceed it. */
const maxBlocks = 100

/**
 * The connection to one endpoint. Connects on the first call, and again on the first call after a failure. Has no
 * backoff, since callers wait before retrying.
 */
export class Link {
  readonly endpoint: string
  readonly #connection: EtcdConnection
  readonly #fixed: readonly (readonly [string, string])[]
  /** Cache of encoded request headers. */
  readonly #blocks = new Map<string, Buffer>()
  #current: Http2Connection | undefined
  #dialing: Dialling | undefined
  #isClosed = false

  constructor(endpoint: string, connection: EtcdConnection) {
    this.endpoint = endpoint
    this.#connection = connection
    const { scheme, authority } = authorityOf(endpoint)
    this.#fixed = [
      [':method', 'POST'],
      [':scheme', scheme],
      [':authority', authority],
    ]
  }

  /** Calls `use` with a usable connection, synchronously if there is one, or calls `fail` with the error. */
  readonly reach = (use: (connection: Http2Connection) => void, fail: (fault: GrpcFault) => void): void => {
    if (this.#isClosed) fail(closed())
    else if (this.#current?.isUsable === true) use(this.#current)
    else
      this.#dial().connection.then(use, (fault: unknown) => {
        fail(fault instanceof GrpcFault ? fault : closed())
      })
  }

  /** The encoded headers of a call. */
  headers(path: string, needsLeader: boolean, token: string | undefined): Buffer {
    const name = `${path} ${needsLeader} ${token ?? ''}`
    const known = this.#blocks.get(name)
    if (known !== undefined) return known
    const block = encodeHeaders([
      ...this.#fixed,
      [':path', path],
      ['te', 'trailers'],
      ['content-type', 'application/grpc'],
      ...(needsLeader ? [['hasleader', 'true'] as const] : []),
      ...(token === undefined ? [] : [['token', token] as const]),
    ])
    if (this.#blocks.size >= maxBlocks) this.#blocks.clear()
    this.#blocks.set(name, block)
    return block
  }

  close(): void {
    this.#isClosed = true
    this.#dialing?.abandon(closed())
    this.#current?.close(closed())
  }

  #dial(): Dialling {
    if (this.#dialing !== undefined) return this.#dialing
    const dialling = dial({
      endpoint: this.endpoint,
      tls: this.#connection.tls,
      clock: systemClock,
      keepAlive,
      timeoutMs: dialTimeoutMs,
    })
    this.#dialing = dialling
    dialling.connection.then(
      connection => {
        this.#current = connection
        this.#dialing = undefined
      },
      () => {
        this.#dialing = undefined
      },
    )
    return dialling
  }
}

const closed = (): GrpcFault => new GrpcFault(grpcCode.cancelled, 'the connection was closed here')

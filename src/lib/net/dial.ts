// Opens outbound connections: chooses among the addresses of a name, and sets the TLS server name.
import type { LookupAddress } from 'node:dns'
import { connect, isIP, type NetConnectOpts, type Socket } from 'node:net'
import type { ConnectionOptions, PeerCertificate, TLSSocket } from 'node:tls'
import { LightSignal } from '../async/light-signal.js'
import type { HostPort } from './host-port.js'
import { resolveHost, type ResolveHost } from './host-resolver.js'
import { isIpv6Wildcard } from './listen.js'
import { rejectSelfConnection } from './self-connection.js'

/** How long an address has a head start over the next one (RFC 8305, section 5). */
const attemptDelayMs = 250
/** Connection attempts in progress for one name. Another one replaces the oldest. */
const maxAttempts = 8

/** As a destination, `::` means this machine in either family, as in Go. */
export const wildcardAddresses: readonly string[] = ['::', '0.0.0.0']

export interface DialTls extends Omit<ConnectionOptions, 'servername' | 'host' | 'port' | 'socket'> {
  /** The name or IP address to expect in the certificate. Default, also for '': the host. */
  readonly serverName?: string | undefined
  /** False sends no SNI. */
  readonly sendsName?: boolean
}

export type DialTarget = (HostPort | { readonly socketPath: string }) & {
  readonly tls?: DialTls | undefined
  /** How long the caller waits, which limits the wait for a slow name server. */
  readonly timeoutMs?: number | undefined
  /** Default: {@link resolveHost}. */
  readonly resolve?: ResolveHost
}

export type Dialed = (outcome: Socket | Error) => void

/**
 * Connects, and calls `done` once and never synchronously: with the socket after any TLS handshake, or with the error.
 * The caller sets the deadline. Returns a function that cancels the attempt or closes the connection.
 *
 * The addresses of a name race, so neither a slow nor a silent one fails a connection. Node's `autoSelectFamily` would
 * abandon each address when it starts the next.
 */
export function dial(target: DialTarget, done: Dialed): () => void {
  const dialing = new Dialing(target, done)
  return () => {
    dialing.close()
  }
}

/** Starts the TLS handshake on a connection to `host`. */
export function startTls(socket: Socket, host: string, config: DialTls): TLSSocket {
  const { serverName = '', sendsName = true, ...options } = config
  // Loaded here, because most commands use no TLS.
  const tls = process.getBuiltinModule('node:tls')
  const name = (serverName || host).replace(/^\[(.*)\]$/, '$1').replace(/%.*|\.$/, '')
  return tls.connect({
    checkServerIdentity: (_host: string, certificate: PeerCertificate) => tls.checkServerIdentity(name, certificate),
    ...options,
    socket,
    host,
    // SNI has only names (RFC 6066, section 3), and newer Node.js versions throw for an address.
    ...(sendsName && isIP(name) === 0 && { servername: name }),
  })
}

class Dialing {
  readonly #target: DialTarget
  #done: Dialed | undefined
  #untried: NetConnectOpts[] = []
  /** The attempts, oldest first; or else the connection. */
  #sockets: Socket[] = []
  #firstError: Error | undefined
  #timer: NodeJS.Timeout | undefined
  #resolving: LightSignal | undefined

  constructor(target: DialTarget, done: Dialed) {
    this.#target = target
    this.#done = done
    if ('socketPath' in target) this.#race([{ path: target.socketPath }])
    else if (isIpv6Wildcard(target.host)) this.#race(wildcardAddresses.map(host => ({ host, port: target.port })))
    else if (isIP(target.host) !== 0) this.#race([{ host: target.host, port: target.port }])
    else this.#resolve(target)
  }

  close(): void {
    this.#done = undefined
    this.#resolving?.abort()
    this.#retain([])
  }

  #resolve({ host, port }: HostPort): void {
    const { resolve = resolveHost, timeoutMs } = this.#target
    this.#resolving = new LightSignal()
    resolve(host || 'localhost', { signal: this.#resolving, timeoutMs }).then(
      found => {
        this.#race(alternating(found).map(({ address }) => ({ host: address, port })))
      },
      (error: unknown) => {
        this.#finish(error as Error)
      },
    )
  }

  #race(addresses: NetConnectOpts[]): void {
    this.#untried = addresses
    if (this.#done !== undefined) this.#tryNext()
  }

  readonly #tryNext = (): void => {
    clearTimeout(this.#timer)
    const address = this.#untried.shift()
    if (address === undefined) {
      if (this.#sockets.length === 0) this.#finish(this.#firstError ?? new Error('the name has no address'))
      return
    }
    this.#guarded(() => {
      const socket = connect({ ...address, noDelay: true })
      this.#retain([...this.#sockets, socket].slice(-maxAttempts))
      socket.once('connect', () => {
        const error = 'port' in address ? rejectSelfConnection(socket, address.port) : undefined
        if (error === undefined) this.#connected(socket)
        else this.#failed(socket, error)
      })
      socket.on('error', error => {
        this.#failed(socket, error)
      })
      if (this.#untried.length > 0) this.#timer = setTimeout(this.#tryNext, attemptDelayMs)
    })
  }

  #failed(socket: Socket, error: Error): void {
    if (this.#done === undefined || !this.#sockets.includes(socket)) return
    this.#firstError ??= error
    this.#retain(this.#sockets.filter(other => other !== socket))
    this.#tryNext()
  }

  #connected(socket: Socket): void {
    const target = this.#target
    const { tls } = target
    this.#retain([socket])
    if (tls === undefined) this.#finish(socket)
    else
      this.#guarded(() => {
        const secure = startTls(socket, 'host' in target ? target.host : 'localhost', tls)
        this.#sockets = [secure]
        secure.once('secureConnect', () => {
          this.#finish(secure)
        })
        secure.on('error', (error: Error) => {
          this.#finish(error)
        })
      })
  }

  /** Closes all other sockets, and starts no further attempt. */
  #retain(sockets: Socket[]): void {
    clearTimeout(this.#timer)
    for (const socket of this.#sockets) if (!sockets.includes(socket)) socket.destroy()
    this.#sockets = sockets
  }

  /** Node throws for invalid options, such as a port or a key. */
  #guarded(work: () => void): void {
    try {
      work()
    } catch (error) {
      queueMicrotask(() => {
        this.#finish(error instanceof Error ? error : new Error(String(error)))
      })
    }
  }

  #finish(outcome: Socket | Error): void {
    const done = this.#done
    if (done === undefined) return
    this.#done = undefined
    if (outcome instanceof Error) this.close()
    done(outcome)
  }
}

/** Alternates the address families, starting with that of the first address. */
function alternating(addresses: readonly LookupAddress[]): readonly LookupAddress[] {
  const preferred = addresses.filter(({ family }) => family === addresses[0]?.family)
  const others = addresses.filter(({ family }) => family !== addresses[0]?.family)
  return [...preferred.flatMap((one, i) => [one, ...others.slice(i, i + 1)]), ...others.slice(preferred.length)]
}

import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { peerAddress } from '../net/listen.js'

type Done = (error?: Error | null) => void

/**
 * A connected socket as a plain stream for Node's HTTP client. Node.js 26 resets a request whose socket already has
 * bytes to read, such as TLS session tickets or the response of a server that does not wait for the request.
 */
export class SocketStream extends Duplex {
  readonly #socket: Socket

  constructor(socket: Socket) {
    super({ allowHalfOpen: false })
    this.#socket = socket
    socket
      .on('data', (chunk: Buffer) => {
        if (!this.push(chunk)) socket.pause()
      })
      .on('end', () => this.push(null))
      .on('error', error => this.destroy(error))
      .on('timeout', () => this.emit('timeout'))
      .on('close', () => {
        // After an orderly end, this stream closes once its reader has the rest.
        if (!socket.readableEnded) this.destroy()
      })
  }

  override _read(): void {
    this.#socket.resume()
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: Done): void {
    this.#socket.cork()
    chunks.forEach(({ chunk }, at) => this.#socket.write(chunk, at === chunks.length - 1 ? done : undefined))
    this.#socket.uncork()
  }

  override _final(done: Done): void {
    this.#socket.end(() => {
      done()
    })
  }

  override _destroy(error: Error | null, done: Done): void {
    this.#socket.destroy()
    done(error)
  }

  // Callers read the addresses from `response.socket`.

  get localAddress(): string | undefined {
    return this.#socket.localAddress
  }

  get localPort(): number | undefined {
    return this.#socket.localPort
  }

  get remoteAddress(): string | undefined {
    return peerAddress(this.#socket)
  }

  get remotePort(): number | undefined {
    return this.#socket.remotePort
  }

  // The HTTP client and its agent call these methods of a socket.

  destroySoon(): void {
    this.end(() => this.destroy())
  }

  setTimeout(ms: number): void {
    this.#socket.setTimeout(ms)
  }

  setKeepAlive(isEnabled: boolean, ms: number): void {
    this.#socket.setKeepAlive(isEnabled, ms)
  }

  ref(): void {
    this.#socket.ref()
  }

  unref(): void {
    this.#socket.unref()
  }
}

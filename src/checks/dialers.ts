import { Socket, type TcpNetConnectOpts } from 'node:net'
import { rejectSelfConnection } from '../lib/net/self-connection.js'

/** Maximum idle sockets: about as many checks as a large agent runs at a time. */
const maxIdle = 64

/**
 * Probes TCP connections with pooled sockets, since creating a socket costs more than the rest of the probe and leaves
 * long-lived garbage. Only for IP addresses, because names are tried on several sockets.
 */
export class DialerPool {
  readonly #idle: Dialer[] = []

  /**
   * Connects and calls `done` once, with the error on failure. Returns a function that closes the connection or cancels
   * the attempt.
   */
  dial(target: TcpNetConnectOpts, done: (error?: unknown) => void): () => void {
    const dialer = this.#idle.pop() ?? new Dialer(this.#free)
    return dialer.dial(target, done)
  }

  readonly #free = (dialer: Dialer): void => {
    if (this.#idle.length < maxIdle) this.#idle.push(dialer)
  }
}

class Dialer {
  readonly #socket = new Socket()
  #port = 0
  #done: ((error?: unknown) => void) | undefined

  /** `free` is called whenever the socket can be reused. */
  constructor(free: (dialer: Dialer) => void) {
    this.#socket.on('connect', () => {
      this.#finish(rejectSelfConnection(this.#socket, this.#port))
    })
    this.#socket.on('error', error => {
      this.#finish(error)
    })
    // A socket can reconnect only after `close`.
    this.#socket.on('close', () => {
      free(this)
    })
  }

  dial(target: TcpNetConnectOpts, done: (error?: unknown) => void): () => void {
    this.#done = done
    this.#port = target.port
    this.#socket.connect(target)
    return () => {
      this.#done = undefined
      this.#socket.destroy()
    }
  }

  #finish(error?: unknown): void {
    const done = this.#done
    this.#done = undefined
    done?.(error)
  }
}

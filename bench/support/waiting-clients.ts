import net from 'node:net'

/** Clients that each hold one request open on their own connection. */
export class WaitingClients {
  readonly #sockets: net.Socket[] = []
  #onResponse: (() => void) | undefined

  /** Opens `count` connections, 100 at a time. */
  static async open(host: string, port: number, count: number): Promise<WaitingClients> {
    const clients = new WaitingClients()
    while (clients.#sockets.length < count) {
      await Promise.all(
        Array.from(
          { length: Math.min(100, count - clients.#sockets.length) },
          () =>
            new Promise<void>((resolve, reject) => {
              const socket = net.connect({ host, port, noDelay: true }, () => {
                resolve()
              })
              socket.once('error', reject)
              socket.on('data', () => {
                clients.#onResponse?.()
              })
              clients.#sockets.push(socket)
            }),
        ),
      )
    }
    return clients
  }

  /** Sends a request for `target` from every client. */
  send(target: string): void {
    for (const socket of this.#sockets) socket.write(`GET ${target} HTTP/1.1\r\nHost: bench\r\n\r\n`)
  }

  /** Calls `wake` and resolves with each client's response time in milliseconds, in order of arrival. */
  async timeResponses(wake: () => Promise<unknown>): Promise<readonly number[]> {
    // The agent closes unused connections once they are as many as its free file descriptors.
    if (this.#sockets.some(socket => socket.destroyed))
      throw new Error(`a connection was closed; raise ulimit -n to ${3 * this.#sockets.length}`)
    const times: number[] = []
    const startedAt = performance.now()
    const all = new Promise<void>(resolve => {
      this.#onResponse = () => {
        times.push(performance.now() - startedAt)
        if (times.length === this.#sockets.length) resolve()
      }
    })
    await Promise.all([wake(), all])
    this.#onResponse = undefined
    return times
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy()
  }
}

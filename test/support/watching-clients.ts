import net from 'node:net'

export interface WatchResponse {
  readonly index: string
  readonly body: string
}

/**
 * Clients that each repeat a blocking query on their own connection. They parse as little of each response as possible,
 * so that the measured time is the servers'.
 */
export class WatchingClients {
  readonly #sockets: net.Socket[] = []
  /** Number of non-200 responses and failed connections. */
  errors = 0
  #closed = false

  /** Connects to the hosts round-robin. `target` builds each request path. */
  static async open(
    hosts: readonly string[],
    count: number,
    target: (index: string, client: number) => string,
    onResponse: (response: WatchResponse) => void,
  ): Promise<WatchingClients> {
    const clients = new WatchingClients()
    while (clients.#sockets.length < count) {
      const batch = Math.min(100, count - clients.#sockets.length)
      const numbers = Array.from({ length: batch }, (_, at) => clients.#sockets.length + at)
      await Promise.all(
        numbers.map(at => clients.#connect(hosts[at % hosts.length] ?? '', index => target(index, at), onResponse)),
      )
    }
    return clients
  }

  close(): void {
    this.#closed = true
    for (const socket of this.#sockets) socket.destroy()
  }

  #connect(
    host: string,
    target: (index: string) => string,
    onResponse: (response: WatchResponse) => void,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      const socket = net.connect({ host, port: 8500, noDelay: true }, resolve)
      const sendQuery = (index: string): void => {
        socket.write(`GET ${target(index)} HTTP/1.1\r\nHost: bench\r\n\r\n`)
      }
      let text = ''
      socket.once('error', reject)
      socket.on('close', () => {
        if (!this.#closed) this.errors++
      })
      socket.on('data', (chunk: Buffer) => {
        text += chunk.toString('latin1')
        const response = parseCompleteResponse(text)
        if (response === undefined) return
        text = ''
        if (!response.ok) this.errors++
        onResponse(response)
        sendQuery(response.index)
      })
      this.#sockets.push(socket)
      sendQuery('0')
    })
  }
}

/** Parses a response once it is complete. Clients do not pipeline, so the buffer never holds more than one. */
function parseCompleteResponse(text: string): (WatchResponse & { readonly ok: boolean }) | undefined {
  const end = text.indexOf('\r\n\r\n')
  if (end < 0) return undefined
  const head = text.slice(0, end)
  const length = Number(/^content-length: *(\d+)/im.exec(head)?.[1] ?? 0)
  if (text.length < end + 4 + length) return undefined
  return {
    ok: head.startsWith('HTTP/1.1 200'),
    index: /^x-consul-index: *(\d+)/im.exec(head)?.[1] ?? '0',
    body: text.slice(end + 4),
  }
}

import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'

/** Maximum running and queued requests per connection. Pipelining clients use far fewer. */
const maxInFlight = 64

interface QueuedRequest {
  readonly response: ServerResponse
  readonly begin: () => void
}
interface ConnectionQueue {
  current: ServerResponse
  readonly waiting: QueuedRequest[]
}

const lines = new WeakMap<Duplex, ConnectionQueue>()

/** The unfinished response of a connection, if it has one. */
export function currentResponse(socket: Duplex): ServerResponse | undefined {
  const response = lines.get(socket)?.current
  return response?.closed === false ? response : undefined
}

/**
 * Processes the requests of a connection one at a time, since HTTP/1.1 responses are ordered anyway (RFC 9112, section
 * 9.3.2). The next request starts once the previous response is flushed; otherwise responses would pile up in memory
 * for a client that does not read.
 */
export class PipelineQueue {
  /**
   * Calls `start` when the request reaches the head of the queue. Never calls it if the connection closes first or has
   * too many requests in flight.
   */
  take(socket: Socket, response: ServerResponse, begin: () => void): void {
    const line = lines.get(socket)
    if (line === undefined) {
      lines.set(socket, { current: response, waiting: [] })
      begin()
    } else if (line.waiting.length === 0 && line.current.writableFinished) {
      line.current = response
      begin()
    } else if (line.waiting.length + 1 >= maxInFlight) {
      socket.destroy()
    } else {
      line.waiting.push({ response, begin })
      if (line.waiting.length === 1) this.#afterCurrent(socket, line)
    }
  }

  #afterCurrent(socket: Socket, line: ConnectionQueue): void {
    line.current.once('close', () => {
      const next = line.waiting.shift()
      if (next === undefined) return
      // The client reads no further responses after one with "Connection: close".
      if (socket.destroyed || !socket.writable) {
        line.waiting.length = 0
        return
      }
      line.current = next.response
      if (line.waiting.length > 0) this.#afterCurrent(socket, line)
      next.begin()
    })
  }
}

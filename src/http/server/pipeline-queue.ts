import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'

/** Maximum running and queued requests per connection. Pipelining clients use far fewer. */
const maxInFlight = 64

interface QueuedRequest {
  readonly response: ServerResponse
  readonly start: () => void
}
interface ConnectionQueue {
  current: ServerResponse
  readonly waiting: QueuedRequest[]
}

const queues = new WeakMap<Duplex, ConnectionQueue>()

/** The unfinished response of a connection, if it has one. */
export function currentResponse(socket: Duplex): ServerResponse | undefined {
  const response = queues.get(socket)?.current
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
  enqueue(socket: Socket, response: ServerResponse, start: () => void): void {
    const queue = queues.get(socket)
    if (queue === undefined) {
      queues.set(socket, { current: response, waiting: [] })
      start()
    } else if (queue.waiting.length === 0 && queue.current.writableFinished) {
      queue.current = response
      start()
    } else if (queue.waiting.length + 1 >= maxInFlight) {
      socket.destroy()
    } else {
      queue.waiting.push({ response, start })
      if (queue.waiting.length === 1) this.#afterCurrent(socket, queue)
    }
  }

  #afterCurrent(socket: Socket, queue: ConnectionQueue): void {
    queue.current.once('close', () => {
      const next = queue.waiting.shift()
      if (next === undefined) return
      // The client reads no further responses after one with "Connection: close".
      if (socket.destroyed || !socket.writable) {
        queue.waiting.length = 0
        return
      }
      queue.current = next.response
      if (queue.waiting.length > 0) this.#afterCurrent(socket, queue)
      next.start()
    })
  }
}

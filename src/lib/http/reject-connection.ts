import type { Duplex } from 'node:stream'

/** How long a client may take to read the response before the connection is closed, in milliseconds. */
const defaultLingerMs = 1000
/** The same for a client that must first send the rest of its oversized headers. */
export const uploadLingerMs = 10_000

const rejected = new WeakSet<Duplex>()

/** Whether {@link rejectConnection} is closing this socket. Node.js reports each further chunk as a `clientError`. */
export const isRejected = (socket: Duplex): boolean => rejected.has(socket)

/** Writes a response to a rejected connection and closes it. Further input is discarded. */
export function rejectConnection(socket: Duplex, response: string, lingerMs = defaultLingerMs): void {
  rejected.add(socket)
  socket.on('error', () => {
    socket.destroy()
  })
  // Closing with unread bytes would reset the connection before the client has read the response.
  socket.resume()
  socket.end(response)
  setTimeout(() => {
    socket.destroy()
  }, lingerMs).unref()
}

/** Builds a complete plain text response. `status` is the code and reason. */
export const rawResponse = (status: string, message: string): string =>
  [
    `HTTP/1.1 ${status}`,
    'Content-Type: text/plain; charset=utf-8',
    `Content-Length: ${Buffer.byteLength(message)}`,
    'Connection: close',
    '',
    message,
  ].join('\r\n')

/** Builds the response to a request whose URL and headers exceed `limit` bytes. `name` identifies the limit. */
export const headersTooLarge = (limit: number, name: string): string =>
  rawResponse(
    '431 Request Header Fields Too Large',
    `Request URL and headers too large, max size: ${limit} bytes (${name}).`,
  )

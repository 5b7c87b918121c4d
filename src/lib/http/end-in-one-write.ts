import type { ServedResponse } from './messages.js'

/** Maximum body size in bytes to concatenate with the headers. Above it, copying costs more than a second write. */
export const maxSingleWriteBytes = 16 * 1024

/**
 * Ends a response that has a Content-Length, sending the headers and a short body in a single write.
 *
 * Node.js concatenates only strings with the headers, and latin1 preserves the bytes. `end(body)` would queue an empty
 * chunk after them, and the resulting vectored write accounts for a sixth of the cost of a small request.
 */
export function endInOneWrite(response: ServedResponse, body: Buffer): void {
  const { socket } = response
  if (body.length === 0) response.end()
  else if (body.length > maxSingleWriteBytes || socket === null) response.end(body)
  // TLS completes writes later, so the empty chunk follows anyway and is better sent with the first.
  else if ('encrypted' in socket) response.end(body.toString('latin1'), 'latin1')
  else {
    // Unless the socket is corked already, `write` corks it until the next tick.
    socket.cork()
    response.write(body.toString('latin1'), 'latin1')
    socket.uncork()
    response.end()
  }
}

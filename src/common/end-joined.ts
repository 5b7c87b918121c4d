import type { ServerResponse } from 'node:http'

/** Longest body that is joined to the head, in bytes: beyond it the copy costs more than a second piece to write. */
export const maxJoined = 16 * 1024

/**
 * Ends an answer whose head says its length. The head and a short body reach the socket as one plain write.
 *
 * Node.js joins only texts to a head, and latin1 gives the same bytes again. `end(body)` would queue an empty piece
 * behind them, and the vectored write of the two takes a sixth of all that a small request costs.
 */
export function endJoined(response: ServerResponse, body: Buffer): void {
  const { socket } = response
  if (body.length === 0) response.end()
  else if (body.length > maxJoined) response.end(body)
  // TLS finishes a write later, so the empty piece follows in any case, and had better go with the first.
  else if (socket === null || 'encrypted' in socket) response.end(body.toString('latin1'), 'latin1')
  else {
    // Unless the socket is corked already, `write` corks it until the next tick.
    socket.cork()
    response.write(body.toString('latin1'), 'latin1')
    socket.uncork()
    response.end()
  }
}

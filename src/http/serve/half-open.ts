import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import { currentResponse } from './answer-order.js'

/** Milliseconds that a client who has said all that it wants to say has for its answer. */
const answerMs = 5000

/**
 * Has a server answer requests whose clients have closed their half of the connection, as `nc` does at the end of its
 * input. Node.js would close the other half as well, and only what is ready at once would get out. There is no public
 * way to have it otherwise.
 */
export function answerHalfOpen(server: Server): void {
  Reflect.set(server, 'httpAllowHalfOpen', true)
  server.on('connection', leaveWhenAnswered)
}

/**
 * Ends a connection some time after its client's half. One that waits for a change has hardly closed only its half:
 * most have gone, and their connections count for them until they end.
 */
function leaveWhenAnswered(socket: Socket): void {
  socket.once('end', () => {
    const response = currentResponse(socket)
    if (response === undefined) return
    if (response.headersSent || /[?&]index=/.test(response.req.url ?? '')) {
      socket.destroySoon()
      return
    }
    const timer = setTimeout(() => socket.destroy(), answerMs)
    socket.once('close', () => {
      clearTimeout(timer)
    })
  })
}

import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import { isWaitingRequest } from '../limits/waiting-requests.js'
import { currentResponse } from './pipeline-queue.js'

/** How long a half-closed connection stays open for its response, in milliseconds. */
const halfOpenTimeoutMs = 5000

/**
 * Makes a server respond to clients that half-close the connection, as `nc` does at the end of its input. By default
 * Node.js closes the other half too, which drops any response that is not ready immediately. There is no public API for
 * this.
 */
export function allowHalfOpenClients(server: Server): void {
  Reflect.set(server, 'httpAllowHalfOpen', true)
  server.on('connection', closeAfterHalfClose)
}

/**
 * Closes a connection shortly after the client half-closes it. Waiting requests are closed right away: their clients
 * have almost always gone, and the connection counts against their limit until it closes.
 */
function closeAfterHalfClose(socket: Socket): void {
  socket.once('end', () => {
    const response = currentResponse(socket)
    if (response === undefined) return
    const { method = '', url = '' } = response.req
    if (response.headersSent || isWaitingRequest(method, url)) {
      socket.destroySoon()
      return
    }
    const timer = setTimeout(() => socket.destroy(), halfOpenTimeoutMs)
    socket.once('close', () => {
      clearTimeout(timer)
    })
  })
}

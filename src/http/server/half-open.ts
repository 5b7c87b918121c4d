import type { Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { isWaitingRequest } from '../limits/waiting-requests.js'
import { currentResponse } from './pipeline-queue.js'

/** How long a half-closed connection stays open for its response, in milliseconds. */
const halfOpenTimeoutMs = 5000
const probeIntervalMs = 50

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
    if (method === 'GET' || url.startsWith('/v1/txn')) probeClient(socket, response)
  })
}

/**
 * Closes the connection of a slow read if its client has gone, so that the work on it ends. A client that has closed
 * its socket differs from one that still reads only in that it resets the connection when it receives data. An interim
 * response provokes the reset, and the next write reports it.
 */
function probeClient(socket: Socket, response: ServerResponse): void {
  if (response.req.httpVersion !== '1.1') return
  let hasProbed = false
  const timer = setInterval(() => {
    if (response.headersSent || !socket.writable) {
      clearInterval(timer)
      return
    }
    if (!hasProbed) response.writeContinue()
    hasProbed = true
    socket.write('')
  }, probeIntervalMs)
}

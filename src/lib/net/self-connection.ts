import type { Socket as UdpSocket } from 'node:dgram'
import type { Socket } from 'node:net'

// If nothing listens on a local port, the kernel may choose that same port as the source of a connection to it. The
// socket is then connected to itself, and receives what it sends.

const portIsClosed = (address: string, port: number): Error =>
  Object.assign(new Error(`connect ECONNREFUSED ${address}:${port}`), { code: 'ECONNREFUSED', syscall: 'connect' })

/**
 * Closes a socket that has connected to itself, and returns the error of a closed port. A reset leaves no TIME_WAIT
 * state, which would prevent the service from listening on its port for a minute.
 */
export function rejectSelfConnection(socket: Socket, port: number): Error | undefined {
  // eslint-disable-next-line no-restricted-properties -- both addresses have the socket's notation
  if (socket.localPort !== port || socket.localAddress !== socket.remoteAddress) return undefined
  const error = portIsClosed(socket.localAddress ?? '', port)
  socket.resetAndDestroy()
  return error
}

/** Returns the error of a closed port if a connected UDP socket would send to itself. */
export function udpSelfConnectionError(socket: UdpSocket): Error | undefined {
  const local = socket.address()
  // eslint-disable-next-line no-restricted-properties -- both addresses have the socket's notation
  const remote = socket.remoteAddress()
  return local.port === remote.port && local.address === remote.address
    ? portIsClosed(remote.address, remote.port)
    : undefined
}

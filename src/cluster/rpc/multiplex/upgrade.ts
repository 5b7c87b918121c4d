import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { headers, multiplexProtocol, notMusterError, outdatedError, pingPath, protocolRange } from '../protocol.js'
import { hungUpError } from '../unreachable.js'
import { rawResponse, rejectConnection } from '../../../lib/http/reject-connection.js'

/*
 * Switches a plaintext connection from HTTP/1.1 to frames. With TLS, the agents agree on that in the handshake (ALPN).
 */

const upgradeHeaders = `Connection: Upgrade\r\nUpgrade: ${multiplexProtocol}\r\n${headers.protocol}: ${protocolRange}\r\n\r\n`
const maxResponseLength = 16 * 1024

/** Rejects unless the peer switches. The request is a HEAD, so no response has a body. */
export function requestUpgrade(socket: Socket, address: string): Promise<void> {
  return new Promise((resolve, reject) => {
    let response = ''
    const onClose = (): void => {
      reject(hungUpError())
    }
    const onReadable = (): void => {
      response += (socket.read(socket.readableLength) as Buffer | null)?.toString('latin1') ?? ''
      const mayBeHttp = 'HTTP/'.startsWith(response.slice(0, 5)) && response.length <= maxResponseLength
      if (mayBeHttp && !response.includes('\r\n\r\n')) return
      socket.off('readable', onReadable).off('close', onClose)
      if (response.startsWith('HTTP/1.1 101 ') && response.endsWith('\r\n\r\n')) resolve()
      else reject(response.includes(`\r\n${headers.protocol}: `) ? outdatedError('it') : notMusterError('it'))
    }
    socket.on('readable', onReadable).on('close', onClose).on('error', reject)
    socket.write(`HEAD ${pingPath} HTTP/1.1\r\nHost: ${address}\r\n${upgradeHeaders}`)
  })
}

/** Responds to a request with an Upgrade header. Returns false, and closes the connection, for any other protocol. */
export function acceptUpgrade({ headers: { upgrade }, socket }: IncomingMessage): boolean {
  const isAccepted = upgrade?.split(/, */).includes(multiplexProtocol) === true
  if (isAccepted) socket.write(`HTTP/1.1 101 Switching Protocols\r\n${upgradeHeaders}`)
  else {
    const { message, hint = '' } = notMusterError('the caller')
    rejectConnection(socket, rawResponse('400 Bad Request', `${message}\n${hint}`))
  }
  return isAccepted
}

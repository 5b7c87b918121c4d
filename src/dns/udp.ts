import { createSocket, type RemoteInfo, type Socket } from 'node:dgram'
import { isIPv6 } from 'node:net'
import { errorMessage } from '../lib/errors.js'
import { containExceptions } from '../lib/net/contain-exceptions.js'
import type { Logger } from '../lib/telemetry/index.js'
import type { Responder } from './responder.js'

/** Absorbs bursts of queries while the process is busy. The kernel may grant less. */
const receiveBuffer = 4 * 1024 * 1024

export class UdpListener {
  readonly #socket: Socket

  readonly port: number

  private constructor(socket: Socket, port: number) {
    this.#socket = socket

    this.port = port
  }

  /** Rejects with the system error if the address cannot be bound. */
  static open(address: string, port: number, responder: Responder, log: Logger): Promise<UdpListener> {
    return new Promise((resolve, reject) => {
      const family = isIPv6(address) ? 6 : 4
      const socket = createSocket({
        type: `udp${family}`,
        ipv6Only: family === 6,
        // Replace the default `lookup`, which takes a tick even for IP addresses. Clients always use the socket's
        // family.
        lookup: (host, _options, found) => {
          found(null, host, family)
        },
      })
      const fail = (error: Error): void => {
        socket.close()
        reject(error)
      }
      socket.once('error', fail)
      socket.bind({ port, address, exclusive: true }, () => {
        socket.removeListener('error', fail)
        containExceptions(socket, reason => {
          log.warn('DNS socket error', { address, port, reason })
        })
        growReceiveBuffer(socket, log)
        serve(socket, responder)
        resolve(new UdpListener(socket, socket.address().port))
      })
    })
  }

  close(): Promise<void> {
    return new Promise(resolve => {
      this.#socket.close(resolve)
    })
  }
}

function growReceiveBuffer(socket: Socket, log: Logger): void {
  try {
    socket.setRecvBufferSize(receiveBuffer)
  } catch (error) {
    log.debug('failed to increase the receive buffer of the DNS socket', { reason: errorMessage(error) })
  }
}

function serve(socket: Socket, responder: Responder): void {
  let open = true
  socket.once('close', () => {
    open = false
  })
  const send = (answer: Buffer, client: RemoteInfo): void => {
    socket.send(answer, client.port, client.address)
  }
  socket.on('message', (packet, client) => {
    // No program can listen on port 0, so the sender is forged.
    if (client.port === 0) return
    // A cached answer's buffer is reused for the next query, so it must not change while a send is still queued.
    const busy = socket.getSendQueueCount() > 0
    const answer = responder.respond(packet, 'udp', client.address, busy)
    if (answer === undefined) return
    if (answer instanceof Promise)
      void answer.then(resolved => {
        if (open) send(resolved, client)
      })
    else send(answer, client)
  })
}

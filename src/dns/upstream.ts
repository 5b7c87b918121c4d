import { createSocket } from 'node:dgram'
import { LightSignal } from '../lib/async/light-signal.js'
import { errorMessage } from '../lib/errors.js'
import { withDeadline } from '../lib/async/with-deadline.js'
import { dial } from '../lib/net/dial.js'

export interface Upstream {
  readonly text: string
  readonly host: string
  readonly port: number
  readonly family: 4 | 6
}

/**
 * Sends a request and waits for a packet that `isReply` accepts, ignoring others. Returns the reply, or the failure
 * reason. Each exchange uses its own connected socket on a random port: an attacker cannot guess the port, and the
 * kernel drops packets from other senders.
 */
export async function exchange(
  upstream: Upstream,
  transport: 'udp' | 'tcp',
  request: Buffer,
  timeout: number,
  isReply: (reply: Buffer) => boolean,
): Promise<Buffer | string> {
  const sendQuery = transport === 'udp' ? queryUdp : queryTcp
  const result = await withDeadline<Buffer | Error>(new LightSignal(), timeout, done =>
    sendQuery(upstream, request, isReply, done),
  )
  if (Buffer.isBuffer(result)) return result
  return result instanceof Error ? errorMessage(result) : `no answer within ${timeout / 1000} s`
}

/** Sends the request and calls `done` with the reply or an error. Returns a function that closes the socket. */
type SendQuery = (
  upstream: Upstream,
  request: Buffer,
  isReply: (reply: Buffer) => boolean,
  done: (outcome: Buffer | Error) => void,
) => () => void

const queryUdp: SendQuery = (upstream, request, isReply, done) => {
  const socket = createSocket(upstream.family === 6 ? 'udp6' : 'udp4')
  let isClosed = false
  socket.on('error', done)
  socket.on('message', reply => {
    if (isReply(reply)) done(reply)
  })
  socket.connect(upstream.port, upstream.host, () => {
    if (!isClosed)
      socket.send(request, error => {
        if (error !== null) done(error)
      })
  })
  return () => {
    isClosed = true
    socket.close()
  }
}

const queryTcp: SendQuery = ({ host, port }, request, isReply, done) =>
  dial({ host, port }, socket => {
    if (socket instanceof Error) {
      done(socket)
      return
    }
    let received: Buffer = Buffer.alloc(0)
    socket.on('error', done)
    socket.on('close', () => {
      done(new Error('closed the connection'))
    })
    socket.on('data', data => {
      received = Buffer.concat([received, data])
      while (received.length >= 2 && received.length >= 2 + received.readUInt16BE(0)) {
        const reply = received.subarray(2, 2 + received.readUInt16BE(0))
        received = received.subarray(2 + reply.length)
        if (isReply(reply)) done(reply)
      }
    })
    const length = Buffer.alloc(2)
    length.writeUInt16BE(request.length)
    socket.write(Buffer.concat([length, request]))
  })

import { connect, isIPv6 } from 'node:net'
import { timerDelay } from '../async/clock.js'
import type { AbortSignalLike } from '../async/light-signal.js'
import { errorMessage } from '../errors.js'
import type { HostPort } from './host-port.js'

export interface Exchange {
  /** Its host is an IP address. */
  readonly server: HostPort
  readonly request: Buffer
  /** Other packets are ignored. */
  readonly isReply: (reply: Buffer) => boolean
  /** For each transport. */
  readonly timeoutMs: number
  readonly signal?: AbortSignalLike | undefined
}

/**
 * Sends a DNS request, and resolves with the reply or the reason for a failure. A truncated UDP reply is requested
 * again over TCP, and returned if that fails. Waiting for a reply does not keep the process alive.
 *
 * Each exchange uses its own connected socket on a random port: an attacker cannot guess the port, and the kernel drops
 * packets from other senders.
 */
export async function exchange(transport: 'udp' | 'tcp', query: Exchange): Promise<Buffer | string> {
  const outcome = await send(transport === 'udp' ? queryUdp : queryTcp, query)
  if (typeof outcome === 'string' || transport === 'tcp' || !isTruncated(outcome)) return outcome
  const overTcp = await send(queryTcp, query)
  return typeof overTcp === 'string' ? outcome : overTcp
}

const isTruncated = (reply: Buffer): boolean => ((reply[2] ?? 0) & 0x02) !== 0

/** Sends the request and later calls `done` with the reply or an error. Returns a function that closes the socket. */
type SendQuery = (query: Exchange, done: (outcome: Buffer | Error) => void) => () => void

function send(sendQuery: SendQuery, query: Exchange): Promise<Buffer | string> {
  const { signal, timeoutMs } = query
  if (signal?.aborted === true) return Promise.resolve('cancelled')
  return new Promise(resolve => {
    let close: (() => void) | undefined = sendQuery(query, finish)
    const timer = setTimeout(finish, timerDelay(timeoutMs), `no answer within ${timeoutMs / 1000} s`).unref()
    signal?.addEventListener('abort', cancel)
    function cancel(): void {
      finish('cancelled')
    }
    function finish(outcome: Buffer | Error | string): void {
      clearTimeout(timer)
      signal?.removeEventListener('abort', cancel)
      close?.()
      close = undefined
      resolve(outcome instanceof Error ? errorMessage(outcome) : outcome)
    }
  })
}

const queryUdp: SendQuery = ({ server: { host, port }, request, isReply }, done) => {
  const socket = process
    .getBuiltinModule('node:dgram')
    .createSocket(isIPv6(host) ? 'udp6' : 'udp4')
    .unref()
  let isClosed = false
  socket.on('error', done)
  socket.on('message', reply => {
    if (isReply(reply)) done(reply)
  })
  // A callback of `connect` would also be called if there is no route.
  socket.once('connect', () => {
    if (!isClosed)
      socket.send(request, error => {
        if (error !== null) done(error)
      })
  })
  socket.connect(port, host)
  return () => {
    isClosed = true
    socket.close()
  }
}

const queryTcp: SendQuery = ({ server: { host, port }, request, isReply }, done) => {
  const socket = connect({ host, port, noDelay: true }).unref()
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
  return () => socket.destroy()
}

import http, { type Server } from 'node:http'
import type { Socket } from 'node:net'
import { fieldsOf } from '../../common/plain-data.js'
import { leaveWhenAnswered } from './half-open.js'
import { closeWhenIdle } from './idle-connections.js'

/** A function that takes what a connection receives. */
type Taker = (chunk: Buffer) => void

/**
 * Whether bytes are one whole request without a body that only reads, and nothing else. Right after them nothing of the
 * connection has been read that belongs to another request. It is strict: what it is not sure of it denies.
 */
export function isWholeGet(bytes: Buffer): boolean {
  const text = bytes.toString('latin1')
  return text.startsWith('GET ') && text.indexOf('\r\n\r\n') === text.length - 4 && !doubtful.test(text)
}

/** Ends of lines that parsers may read in different ways, and headers that announce a body or another protocol. */
const doubtful = /[^\r]\n|\r[^\n]|\n(?:content-length|transfer-encoding|upgrade|expect)/i

/**
 * Has a connection that a server of Node.js reads requests from give what it receives to `take` first. Returns what
 * hands it on to the server.
 */
export function interceptData(socket: Socket, take: Taker): Taker {
  const [serve] = socket.listeners('data') as Taker[]
  if (serve === undefined) throw new Error('nobody reads from the connection')
  socket.removeListener('data', serve)
  socket.on('data', take)
  return serve
}

/** Has a server read requests from a connection that it has not accepted itself, and that is not counted again. */
export function serveSocket(server: Server, socket: Socket): void {
  // As for connections that a server accepts: an answer may follow when the client has said all that it wants to.
  socket.allowHalfOpen = true
  const [serve] = server.listeners('connection')
  serve?.call(server, socket)
  leaveWhenAnswered(socket)
  closeWhenIdle(socket)
}

/**
 * Makes a connection ready to be passed to another process, and returns the server that it belonged to. Undefined: it
 * cannot be passed, and stays as it is.
 */
export function releaseSocket(socket: Socket): Server | undefined {
  const { _handle: handle, server } = fieldsOf(socket)
  const { readStop } = fieldsOf(handle)
  if (typeof readStop !== 'function' || !(server instanceof http.Server) || socket.destroyed) return undefined
  // There is no public way to stop reading at once. What this process still read would be lost to the other.
  readStop.call(handle)
  // Node.js would have the server ask the other process about its connections when it closes.
  Reflect.set(socket, 'server', undefined)
  return server
}

import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http'
import type { Socket } from 'node:net'
import type { Readable, Writable } from 'node:stream'

/*
 * The parts of Node's IncomingMessage and ServerResponse that request handlers use. A request that shares its
 * connection with other requests has only these parts.
 */

export interface ServedRequest extends Readable {
  readonly method?: string | undefined
  readonly url?: string | undefined
  headers: IncomingHttpHeaders
  rawHeaders: string[]
  /** Whether the whole body has arrived. */
  readonly complete: boolean
  /** Identifies the peer. Do not close it, because it may carry other requests. */
  readonly socket: Socket
}

export interface ServedResponse extends Writable {
  readonly req: ServedRequest
  /** Null unless the response has a connection to itself. */
  readonly socket: Socket | null
  readonly headersSent: boolean
  readonly statusCode: number
  setHeader(name: string, value: string | number): this
  writeHead(status: number, headers?: OutgoingHttpHeaders | string[]): this
  flushHeaders(): void
  /** Destroys the response if its client reads nothing for this many milliseconds. */
  setTimeout(ms: number): this
}

import type { Socket } from 'node:net'
import type { Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import type { Timings } from '../timings.js'
import type { OutgoingRequest, RequestKind, ResponseListener } from './outgoing-request.js'
import type { PeerHealth } from './peer-health.js'

/** The open connections to one agent that speak the same protocol. */
export interface Transport {
  /** The number of connections that are not retired. */
  readonly size: number
  /** Whether it has no room for a blocking query besides `pending` others. Absent if there is always room. */
  rejects?(query: OutgoingRequest, pending: number): boolean
  add(socket: Socket, waiting: WaitingRequests): void
  /** Returns false if the request must wait for a connection. */
  send(request: TransportRequest): boolean
  missingConnections(waiting: WaitingRequests): number
  /** Call it every second. Pings a silent peer, and closes connections that are broken. */
  check(): void
  /** Lets the requests in flight finish, and sends no others over the current connections. */
  retire(): void
  closeRetired(error: Error): void
}

export type WaitingRequests = Readonly<Record<RequestKind, { readonly size: number }>>

export interface TransportDeps {
  readonly address: string
  readonly health: PeerHealth
  readonly clock: Clock
  readonly timings: () => Timings
  /** Call it when the waiting requests may have a connection, or need a new one. */
  readonly dispatch: () => void
}

/** A request as its transport sees it. */
export interface TransportRequest extends Required<ResponseListener> {
  readonly outgoing: OutgoingRequest
  /** The path to send now. That of a blocking query has only the rest of its wait time. */
  readonly target: string
  /**
   * Marks the request as sent, and returns all its headers.
   * @param abort is called if the response is no longer needed. With `mayFinish`, the transport must let the request
   * finish if aborting it would close a connection.
   */
  onSend(abort: (mayFinish: boolean) => void): string[]
  /** Makes it wait for another connection. Its response must not have started. */
  resend(): void
}

export const unusedError = new MusterError('CLUSTER_ABORTED', 'the connection is no longer needed')

import type { Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import type { Timings } from '../timings.js'
import type { OutgoingRequest, RequestKind, ResponseListener } from './outgoing-request.js'
import type { PeerHealth } from './peer-health.js'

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
   * @param abort is called if the response is no longer needed
   */
  onSend(abort: () => void): string[]
  /** Makes it wait for another connection. Its response must not have started. */
  resend(): void
}

export const unusedError = new MusterError('CLUSTER_ABORTED', 'the connection is no longer needed')

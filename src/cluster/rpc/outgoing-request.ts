import type { Dispatcher } from 'undici'

/**
 * The kinds of requests, from the most urgent: `short` for quick RPCs, `long` for slow RPCs and API requests,
 * `continuous` for streams and polls that last as long as the agent, and `blocking` for blocking queries. Each has its
 * own queue and limit, so a thousand blocking queries delay neither heartbeats nor writes.
 */
export const lanes = ['short', 'long', 'continuous', 'blocking'] as const
export type Lane = (typeof lanes)[number]

export const laneOf = (method: string, target: string): Lane =>
  method === 'GET' && /[?&]index=/.test(target) ? 'blocking' : 'long'

/** A request to another agent. Its body is not read until there is a connection. */
export interface OutgoingRequest {
  readonly lane: Lane
  readonly method: string
  readonly path: string
  readonly headers: readonly string[]
  readonly body: string | Buffer | AsyncIterable<Buffer> | null
  /** Whether the caller can repeat it on another agent, even if it has been sent. */
  readonly isRepeatable: boolean
  /** For how many milliseconds a busy peer may defer it. Default: not at all. */
  readonly deferMs?: number
  /** Whether an agent of another cluster may serve it. */
  readonly anyCluster?: boolean
}

/** Receives the response to an outgoing request. */
export interface ResponseListener {
  head?(status: number, rawHeaders: readonly string[], control: Dispatcher.DispatchController): void
  data(chunk: Buffer, control: Dispatcher.DispatchController): void
  end(): void
  /** @param mayHaveBeenSent false if the request never got a connection and so had no effect */
  failed(error: Error, mayHaveBeenSent: boolean): void
}

/** A pending request. After either method, its listener is not called any more. */
export interface InFlightRequest {
  /** Closes the request's connection, if it has one, so that the peer stops working on it. */
  cancel(): void
  /** Discards the response when it arrives, and retains the connection. */
  abandon(): void
  readonly hasConnection: boolean
}

export const ignoreResponse: ResponseListener = { data: () => undefined, end: () => undefined, failed: () => undefined }

/**
 * The kinds of requests, from the most urgent: `short` for quick RPCs, `long` for slow RPCs and API requests,
 * `continuous` for streams and polls that last as long as the agent, and `blocking` for blocking queries.
 */
export const requestKinds = ['short', 'long', 'continuous', 'blocking'] as const
export type RequestKind = (typeof requestKinds)[number]

export const byKind = <Value>(create: () => Value): Record<RequestKind, Value> => ({
  short: create(),
  long: create(),
  continuous: create(),
  blocking: create(),
})

/** A query with the index 0 does not wait. */
export const isBlockingQuery = (method: string, target: string): boolean =>
  method === 'GET' && /[?&]index=(?!0*(?:&|$))/.test(target)

/** Whether a request of the HTTP API does no harm if it runs twice. */
export const isIdempotent = (method: string, target: string): boolean =>
  method === 'GET' || (method === 'PUT' && target.startsWith('/v1/session/renew/'))

export const kindOf = (method: string, target: string): RequestKind =>
  isBlockingQuery(method, target) ? 'blocking' : 'long'

/** Returns the first value of a header in a flat list of names and values. `name` is in lowercase. */
export function findHeader(headers: readonly string[], name: string): string | undefined {
  for (let i = 0; i < headers.length; i += 2)
    if (headers[i]?.length === name.length && headers[i]?.toLowerCase() === name) return headers[i + 1]
  return undefined
}

/** A request to another agent. Its body is not read until there is a connection. */
export interface OutgoingRequest {
  readonly kind: RequestKind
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

/** Lets a listener slow down a response. */
export interface FlowControl {
  readonly paused: boolean
  pause(): void
  resume(): void
}

/** Receives the response to an outgoing request. */
export interface ResponseListener {
  head?(status: number, rawHeaders: readonly string[], control: FlowControl): void
  data(chunk: Buffer, control: FlowControl): void
  end(): void
  /** @param mayHaveBeenSent false if the request never got a connection and so had no effect */
  failed(error: Error, mayHaveBeenSent: boolean): void
}

/** A pending request. */
export interface InFlightRequest {
  /** Makes the peer stop working on the request. Its listener is not called any more. */
  cancel(): void
  readonly hasConnection: boolean
}

export const ignoreResponse: ResponseListener = { data: () => undefined, end: () => undefined, failed: () => undefined }

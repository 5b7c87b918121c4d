/** The gRPC status codes that muster produces or inspects. */
export const grpcCode = {
  ok: 0,
  cancelled: 1,
  unknown: 2,
  invalid: 3,
  deadline: 4,
  notFound: 5,
  denied: 7,
  exhausted: 8,
  failedPrecondition: 9,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16,
} as const

const codeNames = (
  'OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED RESOURCE_EXHAUSTED '
  + 'FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS UNAUTHENTICATED'
).split(' ')

/** Returns the name of a status code, such as `NOT_FOUND` for 5. */
export const grpcCodeName = (code: number): string => codeNames[code] ?? String(code)

/** A failed call: the gRPC status code, and the server's message or a description of the transport error. */
export class GrpcError extends Error {
  readonly code: number
  readonly details: string
  /** False only if the server certainly did not process the request. */
  readonly sent: boolean

  constructor(code: number, details: string, options: { readonly sent?: boolean } = {}) {
    super(`${code} ${details}`)
    this.name = 'GrpcError'
    this.code = code
    this.details = details
    this.sent = options.sent ?? true
  }
}

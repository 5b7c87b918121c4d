import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import { unpinned } from './pinned-address.js'

/**
 * The error for an RPC without a response. Its cause is CLUSTER_NOT_SENT if the RPC had no effect, or CLUSTER_NO_ANSWER
 * if the outcome is unknown because the request may have been sent.
 */
export function unreachable(address: string, mayHaveBeenSent: boolean, reason: unknown): MusterError {
  const known = reason instanceof MusterError ? reason : undefined
  const hungUp = errorCode(reason) === 'CLUSTER_HUNG_UP'
  const detail = hungUp ? 'it closed the connection' : (known?.message ?? errorCode(reason) ?? errorMessage(reason))
  return new MusterError(
    'CLUSTER_UNREACHABLE',
    mayHaveBeenSent ? `${unpinned(address)} did not answer: ${detail}` : `cannot reach ${unpinned(address)}: ${detail}`,
    {
      hint:
        known?.hint
        ?? (hungUp
          ? `${mayHaveBeenSent ? 'the outcome is unknown; ' : ''}if this recurs, that agent is rejecting this one: check its log, and note that both need the same "encrypt"`
          : mayHaveBeenSent
            ? 'the outcome is unknown'
            : 'check that an agent is running there and that its cluster port is reachable'),
      cause: new MusterError(mayHaveBeenSent ? 'CLUSTER_NO_ANSWER' : 'CLUSTER_NOT_SENT', errorMessage(reason), {
        cause: reason,
      }),
    },
  )
}

/** Whether a failed RPC definitely had no effect, so it can be retried at another server. */
export function wasNotSent(thrown: unknown): boolean {
  return isUnreachable(thrown) && thrown.cause instanceof MusterError && thrown.cause.code === 'CLUSTER_NOT_SENT'
}

export const hungUpError = (): MusterError => new MusterError('CLUSTER_HUNG_UP', 'it closed the connection')

export const goneError = (address: string): MusterError =>
  new MusterError('CLUSTER_GONE', `${address} stopped responding`)

/** Whether a request failed because it exceeds a limit. Its caller gets that error, and no other agent is tried. */
export const exceedsLimit = (error: Error): boolean =>
  error instanceof MusterError && (error.code.endsWith('_TOO_LARGE') || error.status === 429 || error.status === 431)

/** Shared, because thousands of requests may be canceled at once. */
export const canceledError = new MusterError('CLUSTER_ABORTED', 'the RPC was canceled')

/** Whether this agent gave up waiting for a connection or a response. */
export const isTimeout = (thrown: unknown): boolean => reasonCode(thrown) === 'CLUSTER_TIMEOUT'

/** Whether the peer's host reported that nothing listens on the port. */
export const isPortClosed = (thrown: unknown): boolean => reasonCode(thrown) === 'ECONNREFUSED'

const reasonCode = (thrown: unknown): string | undefined =>
  isUnreachable(thrown) && thrown.cause instanceof Error ? errorCode(thrown.cause.cause) : undefined

/** Whether the RPC got no response. */
export const isUnreachable = (thrown: unknown): thrown is MusterError =>
  thrown instanceof MusterError && thrown.code === 'CLUSTER_UNREACHABLE'

import { MusterError, errorMessage } from '../../../../lib/errors.js'
import { GrpcError, grpcCode } from '../../../../lib/grpc/grpc-error.js'

/*
 * Classifies etcd's gRPC errors and converts them to store errors.
 */

const codeOf = (error: unknown): number | undefined => (error instanceof GrpcError ? error.code : undefined)

/** Returns the error text from etcd or gRPC, without the status code prefix. */
export function detailsOf(error: unknown): string {
  const details = error instanceof GrpcError ? error.details : errorMessage(error)
  return details.replace(/^etcdserver: /, '')
}

// The messages below are those of `rpctypes` in etcd 3.4 to 3.7. Some have another gRPC code from 3.6 on.

/** A user or role changed after the JWT was issued. Early 3.4 releases send the second message. */
const outdatedToken = /revision of auth store is old|revision in header is old/

/** The etcd auth token is missing, expired or outdated. */
export const isAuthError = (error: unknown): boolean =>
  codeOf(error) === grpcCode.unauthenticated
  || /invalid auth token|user name is empty/.test(detailsOf(error))
  || outdatedToken.test(detailsOf(error))

export const isAuthDisabled = (error: unknown): boolean => detailsOf(error) === 'authentication is not enabled'

const wasNotSent = (error: unknown): boolean => error instanceof GrpcError && !error.sent

/** The endpoint cannot be connected to, or rejects the user. An exceeded call deadline does not count. */
export const isAccessError = (error: unknown): boolean =>
  (wasNotSent(error) && codeOf(error) !== grpcCode.deadline)
  || isAuthError(error)
  || /^(authentication failed|permission denied)/.test(detailsOf(error))

/** The member rejects a request before proposing it, because of its own state. */
const memberCannotServe = /^(no leader|not capable|rpc not supported for learner|raft proposal dropped)/

/** The endpoint is unreachable, does not respond or has no leader: another one may serve the request. */
export const isEndpointError = (error: unknown): boolean =>
  error instanceof GrpcError
  && (error.code === grpcCode.unavailable
    || error.code === grpcCode.deadline
    || memberCannotServe.test(detailsOf(error)))

/** etcd did nothing, and the same request may work a moment later. */
const transientErrors = [memberCannotServe, outdatedToken, /^too many requests/]

/** Whether the failed call was definitely not applied and may be retried. */
export const isSafeToRetry = (error: unknown): boolean =>
  wasNotSent(error) || transientErrors.some(text => text.test(detailsOf(error)))

/** Whether the outcome of the failed call is unknown. A read may be retried. */
export const isUncertain = (error: unknown): boolean => {
  const code = codeOf(error)
  if (code === grpcCode.unavailable || code === grpcCode.deadline || code === grpcCode.cancelled) return true
  return (
    code === undefined
    || /request timed out|leader changed|server stopped/.test(detailsOf(error))
    || code === grpcCode.unknown
    || code === grpcCode.internal
  )
}

export const isCompacted = (error: unknown): boolean =>
  codeOf(error) === grpcCode.outOfRange && detailsOf(error).includes('compacted')

export const isFutureRevision = (error: unknown): boolean =>
  codeOf(error) === grpcCode.outOfRange && detailsOf(error).includes('future revision')

export const isLeaseNotFound = (error: unknown): boolean =>
  codeOf(error) === grpcCode.notFound && detailsOf(error).includes('lease not found')

export const isNoSpace = (error: unknown): boolean =>
  codeOf(error) === grpcCode.exhausted && detailsOf(error).includes('space exceeded')

export const isTooManyOperations = (error: unknown): boolean => detailsOf(error).includes('too many operations')

/** Whether the request exceeds etcd's request or message size limit. */
export const isTooLarge = (error: unknown): boolean =>
  detailsOf(error).includes('request is too large')
  || (codeOf(error) === grpcCode.exhausted && detailsOf(error).includes('larger than max'))

/**
 * No quorum or no reachable member within the time that a call may wait for a leader. Uses the message that Consul
 * clients recognize.
 */
export const noLeader = (cause: unknown): MusterError =>
  new MusterError('STORE_NO_LEADER', 'No cluster leader', {
    status: 500,
    cause,
    hint: `a majority of the servers must be up and able to reach each other; etcd reports: ${detailsOf(cause)}`,
  })

/** The outcome of a write is unknown because the Raft leader or the connection was lost while it was in flight. */
export const uncertain = (cause: unknown): MusterError =>
  new MusterError(
    'STORE_UNCERTAIN',
    `the leader was lost while this was being written (${detailsOf(cause)}); it may or may not have been applied`,
    { status: 500, cause, hint: 'check whether the change was applied before retrying' },
  )

/** Converts an {@link EtcdAdmin} failure to an error for no quorum, an unreachable endpoint or a rejected request. */
export function toAdminError(error: unknown, endpoints: readonly string[]): MusterError {
  if (error instanceof MusterError) return error
  const details = detailsOf(error)
  if (/no leader|request timed out|leader changed|proposal dropped/.test(details)) return noLeader(error)
  const code = codeOf(error)
  if (code === grpcCode.unavailable || code === grpcCode.deadline || code === grpcCode.cancelled) {
    const unhealthy = details.includes('unhealthy cluster')
    if (!unhealthy)
      return new MusterError('STORE_UNREACHABLE', `etcd at ${endpoints.join(', ')} does not answer: ${details}`, {
        status: 503,
        cause: error,
      })
  }
  return new MusterError('STORE_REFUSED', `etcd rejected the request: ${details}`, { cause: error })
}

/** etcd has reached the configured quota, or has raised its NOSPACE alarm. */
export const noSpace = (cause?: unknown): MusterError =>
  new MusterError('STORE_FULL', 'etcd is rejecting writes: its database has reached its quota', {
    status: 503,
    cause,
    hint: noSpaceHint,
  })

export const noSpaceHint =
  'delete unneeded data or raise the quota (store.etcd.quota); a managed etcd then reclaims space automatically, but an external one must be '
  + 'compacted, defragmented and have its alarm cleared (etcdctl compact, defrag, alarm disarm)'

/** Wraps any other etcd error in STORE_FAILED. Returns a MusterError unchanged. */
export const toStoreError = (error: unknown): MusterError =>
  error instanceof MusterError
    ? error
    : new MusterError('STORE_FAILED', `etcd rejected the request: ${detailsOf(error)}`, {
        status: 503,
        cause: error,
        ...(codeOf(error) === grpcCode.denied || isAuthError(error)
          ? { hint: "the user must have a role that may read and write every key that begins with the store's prefix" }
          : {}),
      })

export const tooLarge = (subject: string, limit: string, hint: string, cause: unknown): MusterError =>
  new MusterError('STORE_TOO_LARGE', `${subject} over etcd's limit for one transaction (${limit})`, {
    status: 413,
    cause,
    hint,
  })

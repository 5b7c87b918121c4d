import { MusterError, errorMessage } from '../../../../lib/errors.js'
import { GrpcFault, grpcCode } from '../../../../lib/grpc/fault.js'

const codeOf = (fault: unknown): number | undefined => (fault instanceof GrpcFault ? fault.code : undefined)

/** Returns the error text from etcd or gRPC, without the status code prefix. */
export function detailsOf(fault: unknown): string {
  const details = fault instanceof GrpcFault ? fault.details : errorMessage(fault)
  return details.replace(/^etcdserver: /, '')
}

// The messages below are those of `rpctypes` in etcd 3.4 to 3.7. Some have another gRPC code from 3.6 on.

/** A user or role changed after the JWT was issued. Early 3.4 releases send the second message. */
const outdatedToken = /revision of auth store is old|revision in header is old/

/** The token is missing, expired or outdated. */
export const isAuthError = (fault: unknown): boolean =>
  codeOf(fault) === grpcCode.unauthenticated
  || /invalid auth token|user name is empty/.test(detailsOf(fault))
  || outdatedToken.test(detailsOf(fault))

export const isAuthDisabled = (fault: unknown): boolean => detailsOf(fault) === 'authentication is not enabled'

const wasNotSent = (fault: unknown): boolean => fault instanceof GrpcFault && !fault.sent

/** The endpoint cannot be connected to, or rejects the user. An exceeded call deadline does not count. */
export const isAccessFault = (fault: unknown): boolean =>
  (wasNotSent(fault) && codeOf(fault) !== grpcCode.deadline)
  || isAuthError(fault)
  || /^(authentication failed|permission denied)/.test(detailsOf(fault))

/** The member rejects a request before proposing it, because of its own state. */
const memberUnfit = /^(no leader|not capable|rpc not supported for learner|raft proposal dropped)/

/** The endpoint is unreachable, does not respond or has no leader: another one may serve the request. */
export const isEndpointFault = (fault: unknown): boolean =>
  fault instanceof GrpcFault
  && (fault.code === grpcCode.unavailable || fault.code === grpcCode.deadline || memberUnfit.test(detailsOf(fault)))

/** etcd did nothing, and the same request may work a moment later. */
const transientErrors = [memberUnfit, outdatedToken, /^too many requests/]

/** Whether the failed call was definitely not applied and may be retried. */
export const isSafeToRetry = (fault: unknown): boolean =>
  wasNotSent(fault) || transientErrors.some(text => text.test(detailsOf(fault)))

/** Whether the outcome of the failed call is unknown. A read may be retried. */
export const isUncertain = (fault: unknown): boolean => {
  const code = codeOf(fault)
  if (code === grpcCode.unavailable || code === grpcCode.deadline || code === grpcCode.cancelled) return true
  return (
    code === undefined
    || /request timed out|leader changed|server stopped/.test(detailsOf(fault))
    || code === grpcCode.unknown
    || code === grpcCode.internal
  )
}

export const isCompacted = (fault: unknown): boolean =>
  codeOf(fault) === grpcCode.outOfRange && detailsOf(fault).includes('compacted')

export const isLeaseGone = (fault: unknown): boolean =>
  codeOf(fault) === grpcCode.notFound && detailsOf(fault).includes('lease not found')

export const isNoSpace = (fault: unknown): boolean =>
  codeOf(fault) === grpcCode.exhausted && detailsOf(fault).includes('space exceeded')

export const isTooManyOperations = (fault: unknown): boolean => detailsOf(fault).includes('too many operations')

/** Whether the request exceeds etcd's request or message size limit. */
export const isTooLarge = (fault: unknown): boolean =>
  detailsOf(fault).includes('request is too large')
  || (codeOf(fault) === grpcCode.exhausted && detailsOf(fault).includes('larger than max'))

/** No quorum or no reachable member within the hold timeout. Uses the message that Consul clients recognize. */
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
export function adminFailure(fault: unknown, endpoints: readonly string[]): MusterError {
  if (fault instanceof MusterError) return fault
  const details = detailsOf(fault)
  if (/no leader|request timed out|leader changed|proposal dropped/.test(details)) return noLeader(fault)
  const code = codeOf(fault)
  if (code === grpcCode.unavailable || code === grpcCode.deadline || code === grpcCode.cancelled) {
    const unhealthy = details.includes('unhealthy cluster')
    if (!unhealthy)
      return new MusterError('STORE_UNREACHABLE', `etcd at ${endpoints.join(', ')} does not answer: ${details}`, {
        status: 503,
        cause: fault,
      })
  }
  return new MusterError('STORE_REFUSED', `etcd rejected the request: ${details}`, { cause: fault })
}

/** etcd has raised its NOSPACE alarm, or is about to. */
export const noSpace = (cause: unknown): MusterError =>
  new MusterError('STORE_FULL', 'etcd is rejecting writes: its database has reached its quota', {
    status: 503,
    cause,
    hint: noSpaceHint,
  })

export const noSpaceHint =
  'delete unneeded data or raise the quota (store.etcd.quota); a managed etcd then reclaims space automatically, but an external one must be '
  + 'compacted, defragmented and have its alarm cleared (etcdctl compact, defrag, alarm disarm)'

/** Wraps any other etcd error in STORE_FAILED. Returns a MusterError unchanged. */
export const refused = (fault: unknown): MusterError =>
  fault instanceof MusterError
    ? fault
    : new MusterError('STORE_FAILED', `etcd rejected the request: ${detailsOf(fault)}`, {
        status: 503,
        cause: fault,
        ...(codeOf(fault) === grpcCode.denied || codeOf(fault) === grpcCode.unauthenticated || isAuthError(fault)
          ? { hint: "the user must have a role that may read and write every key that begins with the store's prefix" }
          : {}),
      })

export const tooLarge = (what: string, limit: string, remedy: string, cause: unknown): MusterError =>
  new MusterError('STORE_TOO_LARGE', `${what} over etcd's limit for one transaction (${limit})`, {
    status: 413,
    cause,
    hint: remedy,
  })

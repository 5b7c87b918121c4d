import { decorateMembership, type JoinFailure, type Membership, type ReadinessSource } from '../../cluster/index.js'
import { MusterError } from '../../lib/errors.js'

const waiting: JoinFailure = { reason: 'it is contacting the servers', hint: undefined }

/** The membership of an agent whose enrollment is pending. Without an encryption key, it takes no part in a cluster. */
export function withoutCluster(membership: Membership): Membership {
  const nothing = (): Promise<void> => Promise.resolve()
  const hint = 'join with a token from "muster join-token create"'
  return decorateMembership(membership, {
    join: () => Promise.reject(new MusterError('ENROLL_NEEDED', 'this agent has not enrolled', { status: 409, hint })),
    leave: nothing,
    announceRestart: nothing,
  })
}

/**
 * Makes an agent that is not ready report why it is not enrolled. The readiness needs no token, which matters for an
 * agent that cannot resolve one.
 */
export const withEnrollmentFailure = (
  inner: ReadinessSource,
  enroller: { readonly failure: JoinFailure | undefined },
  isPending: boolean,
): ReadinessSource => ({
  lostContact: () => inner.lostContact(),
  readiness: async () => {
    const readiness = await inner.readiness()
    const cause = enroller.failure ?? (isPending ? waiting : undefined)
    if (readiness.writable || cause === undefined) return readiness
    return { ...readiness, reason: `it is not enrolled: ${cause.reason}`, hint: cause.hint ?? '' }
  },
})

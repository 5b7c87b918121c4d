import { decorateMembership, type JoinFailure, type Membership, type ReadinessSource } from '../../cluster/index.js'
import { MusterError } from '../../lib/errors.js'
import type { AgentRole } from '../roles/role.js'
import { Enroller, type EnrollerDeps } from './enroller.js'

export interface EnrollingRole extends AgentRole {
  readonly enroll: Enroller['enroll']
}

const waiting: JoinFailure = { reason: 'it is contacting the servers', hint: undefined }

/**
 * Lets an agent of any role enroll. While its enrollment is pending, the agent runs its checks and reports why it
 * waits. It has no encryption key yet, so it takes no part in a cluster.
 */
export function withEnrollment(role: AgentRole, deps: EnrollerDeps): EnrollingRole {
  const enroller = new Enroller(deps, role)
  const isPending = deps.settings.enrollment === 'pending'
  return {
    ...role,
    ...(isPending && { membership: withoutCluster(role.membership) }),
    readiness: readinessOf(role.readiness, () => enroller.failure ?? (isPending ? waiting : undefined)),
    enroll: enroller.enroll,
    start: async () => {
      if (!isPending) await role.start()
      enroller.start()
    },
  }
}

function withoutCluster(membership: Membership): Membership {
  const nothing = (): Promise<void> => Promise.resolve()
  const hint = 'join with a token from "muster join-token create"'
  return decorateMembership(membership, {
    join: () => Promise.reject(new MusterError('ENROLL_NEEDED', 'this agent has not enrolled', { status: 409, hint })),
    leave: nothing,
    announceRestart: nothing,
  })
}

/** The readiness needs no token, which matters for an agent that cannot resolve one. */
const readinessOf = (inner: ReadinessSource, failure: () => JoinFailure | undefined): ReadinessSource => ({
  lostContact: () => inner.lostContact(),
  readiness: async () => {
    const readiness = await inner.readiness()
    const cause = failure()
    if (readiness.writable || cause === undefined) return readiness
    return { ...readiness, reason: `it is not enrolled: ${cause.reason}`, hint: cause.hint ?? '' }
  },
})

import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { errorMessage } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { sameName } from '../../lib/text/same-name.js'
import { minutes } from '../../lib/time/duration.js'
import type { Enrollment } from '../../catalog/acl/enrollment-codec.js'
import type { CatalogReads, CatalogWrites } from '../../catalog/api.js'
import { forgetEnrollment, type NodeInDatacenter } from './commands/remove-machine.js'
import { isAborted } from '../../lib/async/light-signal.js'

export interface EnrollmentReaperDeps extends Omit<NodeInDatacenter, 'node'> {
  readonly catalog: CatalogReads & Pick<CatalogWrites, 'execute'>
  /** How long a machine may take to return after a restore, in milliseconds. A snapshot has no members. */
  readonly reconnectTimeout: number
  readonly clock: Clock
  readonly log: Pick<Logger, 'info' | 'warn'>
}

/** Milliseconds between rounds, while members change and while they do not. */
const waitMs = { min: 1000, max: 60_000 }

/** How long a machine that has just enrolled may take to become a member, in milliseconds. */
const firstHeartbeatMs = minutes(10)

/** The leader task that deletes the tokens of ephemeral machines that are no longer members, or never became one. */
export const startEnrollmentReaper = (deps: EnrollmentReaperDeps): { close(): void } =>
  untilClosed(async closed => {
    const { catalog, datacenter, isSecondary, clock, log } = deps
    const deadlines = new WeakMap<Enrollment, number>()
    while (!closed.aborted) {
      const { index } = catalog.members.topics.all()
      try {
        for (const enrollment of dueEnrollments(deps, deadlines)) {
          if (isAborted(closed)) break
          const forget = forgetEnrollment(enrollment, { datacenter, isSecondary })
          const { result } = await catalog.execute(forget, { reason: 'its machine is no longer a member' })
          if (result) log.info('deleted the tokens of an ephemeral machine', { node: enrollment.node })
        }
      } catch (error) {
        if (!isAborted(closed))
          log.warn('failed to delete the tokens of an ephemeral machine; retrying', { error: errorMessage(error) })
      }
      await pause(clock, waitMs.min, closed)
      await catalog.wait(catalog.members.topics.all(), index, waitMs.max, closed)
    }
  })

/** @param deadlines when each enrollment is due without a member, in monotonic ms; updated */
function dueEnrollments(deps: EnrollmentReaperDeps, deadlines: WeakMap<Enrollment, number>): readonly Enrollment[] {
  const { catalog, clock } = deps
  const now = clock.monotonic()
  return catalog.enrollments.all().filter(enrollment => {
    if (!enrollment.ephemeral) return false
    const members = catalog.members.named(enrollment.node)
    const hasJoined = members.some(({ info }) => sameName(info.id, enrollment.nodeId))
    const deadline = hasJoined ? now : (deadlines.get(enrollment) ?? now + timeToJoin(deps, enrollment))
    deadlines.set(enrollment, deadline)
    return members.length === 0 && now >= deadline
  })
}

/** An enrollment that a leader first sees long after it was made may be from a snapshot, and its machine running. */
function timeToJoin({ catalog, clock, reconnectTimeout }: EnrollmentReaperDeps, { tokens }: Enrollment): number {
  // Only the time of day is known of another server's write. The factor allows for a clock that differs.
  const now = clock.now()
  const isRecent = tokens.some(id => Math.abs(now - (catalog.tokens.get(id)?.createTime ?? 0)) < 2 * firstHeartbeatMs)
  return isRecent ? Math.min(firstHeartbeatMs, reconnectTimeout) : reconnectTimeout
}

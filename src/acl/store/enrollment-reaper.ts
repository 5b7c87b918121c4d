import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { errorMessage } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { sameName } from '../../lib/text/same-name.js'
import type { Enrollment } from '../../catalog/acl/enrollment-codec.js'
import type { CatalogReads, CatalogWrites } from '../../catalog/api.js'
import { forgetEnrollment } from './commands/remove-machine.js'
import { isAborted } from '../../lib/async/light-signal.js'

export interface EnrollmentReaperDeps {
  readonly catalog: CatalogReads & Pick<CatalogWrites, 'execute'>
  /** How long a machine may take to become a member, in milliseconds. A snapshot has enrollments, but no members. */
  readonly reconnectTimeout: number
  readonly clock: Clock
  readonly log: Pick<Logger, 'info' | 'warn'>
}

/** Milliseconds between rounds, while members change and while they do not. */
const waitMs = { min: 1000, max: 60_000 }

/** The leader task that deletes the tokens of ephemeral machines once they are no longer members. */
export const startEnrollmentReaper = (deps: EnrollmentReaperDeps): { close(): void } =>
  untilClosed(async closed => {
    const { catalog, clock, log } = deps
    const deadlines = new WeakMap<Enrollment, number>()
    while (!closed.aborted) {
      const { index } = catalog.members.topics.all()
      try {
        for (const enrollment of dueEnrollments(deps, deadlines))
          if (
            !isAborted(closed)
            && (await catalog.execute(forgetEnrollment(enrollment), { reason: 'its machine is no longer a member' }))
              .result
          )
            log.info('deleted the tokens of an ephemeral machine', { node: enrollment.node })
      } catch (error) {
        if (!isAborted(closed))
          log.warn('failed to delete the tokens of an ephemeral machine; retrying', { error: errorMessage(error) })
      }
      await pause(clock, waitMs.min, closed)
      await catalog.wait(catalog.members.topics.all(), index, waitMs.max, closed)
    }
  })

/** @param deadlines when each enrollment is due without a member, in monotonic ms; updated */
function dueEnrollments(
  { catalog, clock, reconnectTimeout }: EnrollmentReaperDeps,
  deadlines: WeakMap<Enrollment, number>,
): readonly Enrollment[] {
  const now = clock.monotonic()
  return catalog.enrollments.all().filter(enrollment => {
    if (!enrollment.ephemeral) return false
    const members = catalog.members.named(enrollment.node)
    const hasJoined = members.some(({ info }) => sameName(info.id, enrollment.nodeId))
    const deadline = hasJoined ? now : (deadlines.get(enrollment) ?? now + reconnectTimeout)
    deadlines.set(enrollment, deadline)
    return members.length === 0 && now >= deadline
  })
}

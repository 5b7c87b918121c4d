import { membersFailed, reapMember, type Catalog } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { Duration } from '../../lib/time/duration.js'
import { errorMessage } from '../../lib/errors.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { leaseTtl } from './leases/lease-ttl.js'
import type { LeaderTask } from './types.js'

export interface LivenessDeps {
  readonly catalog: Catalog
  readonly countsAsAlive: (id: string) => boolean
  readonly reconnectTimeout: Duration
  /** When this server started accepting heartbeats, in monotonic milliseconds. */
  readonly respondingSince: () => number
  readonly clock: Clock
  readonly log: Logger
}

/**
 * Number of members marked failed per transaction. A failed rack takes only a few transactions, and a conflicting one
 * is quick to retry.
 */
const batch = 32
/** Milliseconds to wait for more leases to expire after the first. */
const batchDelay = 100
/** Interval of the full scan of all members, in milliseconds. */
const sweep = 5000

/**
 * The leader task that handles expired leases: marks members as failed, and reaps those that failed or left long ago. A
 * server that just started accepting heartbeats first waits one lease TTL, because after a restart of all servers no
 * member has been able to send one.
 */
export const livenessTask =
  (deps: LivenessDeps): LeaderTask =>
  () =>
    untilClosed(closed => run(deps, closed))

async function run(deps: LivenessDeps, signal: AbortSignal): Promise<void> {
  const { catalog, clock, log, respondingSince } = deps
  const topic = catalog.aliveMarks.topics.ends()
  const failures = new DeduplicatingLog(log, clock)
  await pause(clock, Math.max(0, respondingSince() + leaseTtl(catalog.members.count) - clock.monotonic()), signal)
  while (!signal.aborted) {
    const at = topic.index
    await handleExpiredLeases(deps, failures, signal)
    await catalog.wait(topic, at, sweep, signal)
    // Pause so that leases that expire together are handled together. Also, waits return immediately on a closed
    // catalog.
    await pause(clock, batchDelay, signal)
  }
}

async function handleExpiredLeases(deps: LivenessDeps, failures: DeduplicatingLog, signal: AbortSignal): Promise<void> {
  const { catalog, countsAsAlive, reconnectTimeout, clock, log } = deps
  const members = catalog.members.all()
  const lapsed = members.filter(
    ({ info, state }) =>
      (state === 'alive' || state === 'leaving')
      && catalog.aliveMarks.get(info.id) === undefined
      && !countsAsAlive(info.id),
  )
  const over = members.filter(
    ({ info, state }) => (state === 'failed' || state === 'left') && catalog.reapMarks.get(info.id) === undefined,
  )
  try {
    for (let i = 0; i < lapsed.length && !signal.aborted; i += batch) {
      const { result } = await catalog.execute(
        membersFailed(
          lapsed.slice(i, i + batch).map(({ info }) => info.id),
          reconnectTimeout,
          clock.now(),
        ),
      )
      for (const name of result)
        log.debug('a member has failed: its agent is not live or cannot be reached', { node: name })
    }
    for (const { info, state } of over) {
      if (signal.aborted) return
      if ((await catalog.execute(reapMember(info.id))).result)
        log.debug('reaped a member', { node: info.name, id: info.id, since: state })
    }
    failures.over()
  } catch (error) {
    if (signal.aborted) return
    failures.tell('warn', 'failed to update failed or departed members; retrying', errorMessage(error), {
      error: errorMessage(error),
    })
    await pause(clock, 1000, signal)
  }
}

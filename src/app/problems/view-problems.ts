import { isNeverCurrent, type Membership, type Views } from '../../cluster/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { Problem } from '../../lib/problem.js'
import { sameName } from '../../lib/text/same-name.js'
import type { ProblemSource } from './problem-list.js'

/** The age at which a view counts as stale. Switching servers or electing a leader takes less time. */
const maxAgeMs = 10_000

/** @param views by datacenter; '' is the local one */
export const viewProblems =
  (
    views: ReadonlyMap<string, Pick<Views, 'age'>>,
    membership: Pick<Membership, 'datacenters' | 'leader'>,
    localDatacenter: string,
    clock: Clock,
  ): ProblemSource =>
  () =>
    [...views].flatMap(([datacenter, view]): Problem | [] => {
      const age = view.age()
      if (age < maxAgeMs || !Number.isFinite(age)) return []
      // The views of a datacenter remain after all its servers have left. Without a leader, the list may be incomplete.
      const isListed = datacenter === '' || membership.datacenters().some(name => sameName(name, datacenter))
      if (!isListed && membership.leader() !== '') return []
      return {
        code: 'views-stale',
        subject: datacenter || localDatacenter,
        cause: isNeverCurrent(age)
          ? 'the servers have never received data from this datacenter'
          : `DNS and blocking queries are served from data that is ${Math.round(age / 1000)} s old`,
        remedy: 'check that the servers of this datacenter are reachable and have a leader',
        since: isNeverCurrent(age) ? undefined : clock.now() - age,
      }
    })

import { joinTokenStatus } from '../../acl/store/index.js'
import { declaredLocation, type CatalogReads } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { Problem } from '../../lib/problem.js'
import { minutes } from '../../lib/time/duration.js'
import { countWithNames } from '../../lib/text/count-with-names.js'
import type { ProblemSource } from './problem-list.js'

/** How far the clocks of two servers may differ. */
const toleranceMs = minutes(10)

/**
 * Reports the tokens whose lifetime starts in the future. They were created while a server's clock was ahead, and so
 * stay valid for longer than their TTL. They are not deleted, because this server's clock may be the wrong one.
 * @param ca returns the public key of the servers' current CA
 */
export const postdatedTokenProblems =
  (catalog: CatalogReads, ca: () => string | undefined, clock: Clock): ProblemSource =>
  ({ authorizer }, scope) => {
    if (scope === 'files') return []
    const now = clock.now()
    const isPostdated = ({
      createTime,
      expirationTime = 0,
    }: {
      createTime: number
      expirationTime?: number | undefined
    }): boolean => createTime > now + toleranceMs && expirationTime > createTime
    const problem = (noun: string, ids: readonly string[], command: string): Problem | [] => {
      if (ids.length === 0) return []
      const which = countWithNames(ids, noun, () => authorizer.allows('acl', 'read'))
      return {
        code: 'acl-tokens-postdated',
        subject: `${noun}s`,
        cause: `the lifetime of ${which} starts in the future, so a server's clock was ahead, or this one's is behind`,
        remedy: `check the clock of this server; if it is right, they outlast their TTL: run "muster ${command}" for each`,
      }
    }
    const tokens = [...catalog.tokens.expiring()].filter(isPostdated).map(({ accessor }) => accessor)
    // A declared join token expires at the time in its file.
    const joinTokens = catalog.joinTokens
      .all()
      .filter(token => isPostdated(token) && joinTokenStatus(token, ca(), now) === 'valid')
      .map(({ id }) => id)
      .filter(id => declaredLocation(catalog, 'join-token', id) === undefined)
    return [
      problem('token', tokens, 'acl token delete -id=ID'),
      problem('join token', joinTokens, 'join-token revoke ID'),
    ].flat()
  }

import type { Problem } from '../../lib/problem.js'
import type { Callers } from '../access/caller.js'
import { describeCaller } from './caller-key.js'
import type { Flood } from './flood-detector.js'
import type { ExceededLimit } from './request-limits.js'

/** Callers listed for the floods, and for each limit. */
const maxListed = 5

/** Names the heaviest callers that flood this agent or exceed one of its limits. */
export const callerProblems = (
  floods: readonly Flood[],
  limits: readonly ExceededLimit[],
  callers: Pick<Callers, 'enforced' | 'of'>,
): readonly Problem[] => [
  ...floods.slice(0, maxListed).map(({ caller, rate, since }): Problem => ({
    code: 'request-flood',
    subject: describeCaller(caller, callers),
    cause: `its ${rate} requests per second saturate this agent, so they wait for those of other callers`,
    remedy: 'make that application send fewer requests, or spread them over more agents',
    since,
  })),
  ...limits.flatMap(({ setting, callers: exceeding }) =>
    exceeding.slice(0, maxListed).map((caller): Problem => ({
      code: 'rate-limited',
      subject: describeCaller(caller, callers),
      cause: `its requests exceed ${setting}`,
      remedy: 'make that application send fewer requests, or raise the limit',
    })),
  ),
]

// A blocking query that is sent again must not start its wait again, because the client's own timeout does not.

import { parseDuration } from '../../lib/time/duration.js'
import { isBlockingQuery } from './outgoing-request.js'

/** The wait time that a repeated blocking query retains, in ms, so that a server can catch up with its index. */
const minWaitMs = 1000

/** How many ms a query without a `wait` has waited already. Only the server knows the default to subtract it from. */
export const waitedParameter = 'muster-waited'

export const remainingWaitMs = (waitMs: number, elapsedMs: number): number =>
  Math.max(Math.min(waitMs, minWaitMs), waitMs - elapsedMs)

const waitValue = /(?<=[?&]wait=)[^&]*/
const waitedEntry = new RegExp(`&${waitedParameter}=(\\d+)`)

/** Returns the target for another attempt, `elapsedMs` after `target` was first sent. */
export function withRemainingWait(method: string, target: string, elapsedMs: number): string {
  if (elapsedMs < minWaitMs || !isBlockingQuery(method, target)) return target
  const waitMs = parseDuration(waitValue.exec(target)?.[0] ?? '') ?? 0
  if (waitMs > 0) return target.replace(waitValue, `${Math.ceil(remainingWaitMs(waitMs, elapsedMs))}ms`)
  const waitedMs = Number(waitedEntry.exec(target)?.[1] ?? 0) + Math.floor(elapsedMs)
  return `${target.replace(waitedEntry, '')}&${waitedParameter}=${waitedMs}`
}

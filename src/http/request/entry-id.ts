import { isAllowedInPath } from '../../lib/text/printable.js'
import { badParameter } from './bad-parameter.js'
import { unprintablePath } from './request-path.js'

/**
 * Returns the ID of the agent's service or check that a path names, or `rest` if there is none. A URL cannot carry a
 * lone surrogate, so U+FFFD matches one.
 * @throws MusterError 400 if there is none and `rest` is unprintable, so that a stray character does not go unnoticed
 */
export function entryId(rest: string, entries: { has(id: string): boolean; keys(): Iterable<string> }): string {
  if (entries.has(rest)) return rest
  const found = rest.includes('\ufffd') ? [...entries.keys()].find(id => id.toWellFormed() === rest) : undefined
  if (found !== undefined || isAllowedInPath(rest)) return found ?? rest
  throw badParameter(
    unprintablePath,
    `this agent has nothing with the ID ${encodeURIComponent(rest)} (percent-encoded); check it for stray characters`,
  )
}

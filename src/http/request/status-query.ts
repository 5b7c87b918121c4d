import type { StatusQuery } from '../../fleet/index.js'
import { MusterError } from '../../lib/errors.js'
import { hasWildcard } from '../../lib/text/wildcard.js'
import { isRevision, maxRevisionLength } from '../../model/revision.js'
import type { RequestQuery } from './query.js'

/** Each pattern is compared with the name of every member. */
const maxPatterns = 32
const maxPatternLength = 256

const invalid = (message: string, hint: string): MusterError =>
  new MusterError('FLEET_QUERY', message, { status: 400, hint })

/** Reads the parameters of `/v1/status/fleet`. @throws MusterError FLEET_QUERY */
export function readStatusQuery(query: RequestQuery): StatusQuery {
  const nodes = query.all('node')
  const patterns = nodes.filter(hasWildcard)
  if (patterns.length > maxPatterns || patterns.some(({ length }) => length > maxPatternLength))
    throw invalid(
      'too many node patterns, or a pattern is too long',
      `specify at most ${maxPatterns} patterns of at most ${maxPatternLength} characters`,
    )
  const [revision, ...others] = query.all('revision').map(text => text.trim())
  if (others.length > 0 || (revision !== undefined && !isRevision(revision)))
    throw invalid(
      'invalid revision',
      `specify one line of 1 to ${maxRevisionLength} characters, as in the REVISION file`,
    )
  const ignoresEarlierFailures = query.flag(
    'ignore-earlier-failures',
    'invalid value for ignore-earlier-failures: use true or false',
  )
  return {
    nodes,
    services: query.all('service'),
    revision,
    isSettled: query.flag('settled', 'invalid value for settled: use true or false') || ignoresEarlierFailures,
    ignoresEarlierFailures,
  }
}

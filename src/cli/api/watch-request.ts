import type { AgentResponse } from '../../api-client/types.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { MusterError } from '../../lib/errors.js'
import { formatDuration, milliseconds, parseDuration } from '../../lib/time/duration.js'
import type { ApiClient } from './client.js'

/** In milliseconds: the longest `wait` of a blocking query, the time allowed beyond it, and that of other requests. */
const defaultLimits = { wait: 45_000, slack: 10_000, immediate: 30_000 }

/**
 * GETs a path with its query string, for a command that watches it. Shortens the wait of a blocking query, so that a
 * connection that has gone silent is noticed within a minute.
 * @throws MusterError CLI_UNREACHABLE
 */
export function watchRequest(
  client: Pick<ApiClient, 'request'>,
  target: string,
  signal: AbortSignal,
  limits = defaultLimits,
): Promise<AgentResponse> {
  const [path = '', text] = target.split('?')
  const search = new URLSearchParams(text)
  const wait = Math.min(parseDuration(search.get('wait') ?? '') ?? 0, limits.wait)
  if (wait > 0) search.set('wait', formatDuration(milliseconds(wait)))
  // The agent adds up to a sixteenth to the wait.
  const timeout = wait > 0 ? wait + wait / 16 + limits.slack : limits.immediate
  const query = Object.fromEntries([...search.keys()].map(name => [name, search.getAll(name)]))
  return withTimeout(
    signal,
    timeout,
    limited => client.request('GET', path, query, undefined, limited),
    cause =>
      new MusterError('CLI_UNREACHABLE', `the agent did not respond within ${Math.ceil(timeout / 1000)}s`, { cause }),
  )
}

import path from 'node:path'
import { MusterError } from '../../lib/errors.js'
import { canonicalPath, isInside } from '../../lib/fs/paths.js'
import type { ApiClient } from '../api/client.js'
import { agentDirectories } from '../doctor/running-agent.js'

/**
 * An agent reloads only its own files. Scripts that name those keep working, and so do all scripts if the agent does
 * not report its directories.
 * @throws MusterError USAGE if an argument is anything else
 */
export async function assertAgentPaths(client: ApiClient, words: readonly string[], cwd: string): Promise<void> {
  const own = (await agentDirectories(client))?.config
  if (own === undefined) return
  const isOwn = (word: string): boolean =>
    own.some(one => isInside(canonicalPath(one), canonicalPath(path.resolve(cwd, word))))
  const other = words.find(word => !isOwn(word))
  if (other !== undefined)
    throw new MusterError(
      'USAGE',
      `the agent does not read ${JSON.stringify(other)}; it reloads ${own.join(' and ') || 'no files'}`,
      { hint: 'write "muster reload" without an argument; select another agent with -http-addr' },
    )
}

import fs from 'node:fs'
import path from 'node:path'
import { isConfigFile } from '../../config/index.js'
import { MusterError } from '../../lib/errors.js'
import { canonicalPath } from '../../lib/fs/paths.js'
import type { ApiClient } from '../api/client.js'
import { agentDirectories } from '../doctor/running-agent.js'
import { ignoredArgumentsNote } from '../input/stray-arguments.js'
import type { Io } from '../output/io.js'

/**
 * An agent reloads only its own files. Scripts that name those keep working, and so do all scripts if the agent does
 * not report its directories.
 * @throws MusterError USAGE if an argument is anything else
 */
export async function checkReloadArguments(client: ApiClient, words: readonly string[], io: Io): Promise<void> {
  const own = (await agentDirectories(client))?.config
  const isOwn = (word: string): boolean => {
    const file = path.resolve(io.cwd, word)
    const isInDirectory = isConfigFile(path.basename(file)) && fs.existsSync(file)
    const candidates = [file, ...(isInDirectory ? [path.dirname(file)] : [])].map(canonicalPath)
    return own?.some(one => candidates.includes(canonicalPath(one))) ?? true
  }
  const other = words.find(word => !isOwn(word))
  if (other !== undefined)
    throw new MusterError(
      'USAGE',
      `the agent does not read ${JSON.stringify(other)}; it reloads ${(own ?? []).join(' and ') || 'no files'}`,
      { hint: 'write "muster reload" without an argument; select another agent with -http-addr' },
    )
  io.err(ignoredArgumentsNote('reload', words))
}

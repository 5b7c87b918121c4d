import { MusterError } from '../../lib/errors.js'
import { errorLines } from '../output/error-lines.js'
import type { Io } from '../output/io.js'

/**
 * Creates an error that is printed as is, without the prefix that `runWithErrorPrefix` adds.
 * @param hint what to do next; the default suits command-line errors
 */
export const aclCommandError = (message: string, hint = '-h shows the options, with examples'): MusterError =>
  new MusterError('CLI_ACL', message, { hint })

/**
 * Runs a command body and returns the exit code. On failure, prints the error after `prefix` and returns 1.
 * Usage errors are rethrown.
 */
export async function runWithErrorPrefix(io: Io, prefix: string, run: () => Promise<void>): Promise<number> {
  try {
    await run()
    return 0
  } catch (error) {
    if (!(error instanceof MusterError) || error.code === 'USAGE') throw error
    io.err(
      error.code === 'CLI_ACL'
        ? `${error.message}\n${error.hint === undefined ? '' : `  ${error.hint}\n`}`
        : errorLines(prefix, error),
    )
    return 1
  }
}

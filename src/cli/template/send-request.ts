import path from 'node:path'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { platform, type ControlRequest } from '../../lib/platform/index.js'
import { flagValue, stringFlag, type FlagSpec, type ParsedFlags } from '../../lib/process/flags.js'
import type { Io } from '../output/io.js'

export const pidFileFlag: FlagSpec = stringFlag(
  'pid-file',
  'FILE',
  'the PID file that "muster template" was started with (required)',
)

/**
 * Delivers a request to the `muster template` of a PID file, without waiting for its result.
 * @throws MusterError USAGE or CLI_FILE
 */
export async function sendRequest(request: ControlRequest, flags: ParsedFlags, io: Io): Promise<number> {
  const file = flagValue(flags, pidFileFlag.name) ?? ''
  const hint = 'start "muster template" with -pid-file or pid_file, and specify the same file here, as the same user'
  if (file === '') throw new MusterError('USAGE', '-pid-file is required', { hint })
  const text = readSmallFile(path.resolve(io.cwd, file))
  if (text === undefined) throw new MusterError('CLI_FILE', `${file} does not exist`, { hint })
  if (!/^[1-9]\d{0,9}\s*$/.test(text)) throw new MusterError('CLI_FILE', `${file} does not contain a PID`, { hint })
  const pid = Number(text)
  try {
    // The PID of a process that was killed may belong to another one by now.
    const words = platform.processes.commandLine(pid)
    if (words?.some(word => word.endsWith('template')) === false) throw new Error('it is another program')
    await platform.processes.sendRequest(pid, request)
  } catch (cause) {
    throw new MusterError('CLI_FILE', `cannot ${request} process ${pid} of ${file}: ${errorMessage(cause)}`, {
      hint,
      cause,
    })
  }
  io.out(`Sent a ${request} request to process ${pid}\n`)
  return 0
}

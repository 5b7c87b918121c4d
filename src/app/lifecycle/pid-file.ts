import fs from 'node:fs'
import { basename } from 'node:path'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { writeOrRetry, writeRemedy } from '../../lib/fs/failed-writes.js'
import { platform } from '../../lib/platform/index.js'

/**
 * Writes the PID file and returns a function that removes it. A disk that fails only delays the write, because the data
 * directory and the ports keep a second agent out too.
 * @throws MusterError PID_FILE if the path is unusable or the file belongs to another running agent
 */
export function writePidFile(path: string): () => void {
  try {
    writeOrRetry(path, () => {
      assertUnowned(path)
      fs.writeFileSync(path, `${process.pid}\n`)
    })
  } catch (error) {
    if (error instanceof MusterError) throw error
    throw new MusterError('PID_FILE', `cannot write the pid file ${path}: ${errorMessage(error)}`, {
      cause: error,
      hint: `${writeRemedy(error)}, or choose another -pid-file`,
    })
  }
  return () => {
    try {
      // A full disk leaves an empty file.
      if (readPid(path) === process.pid || tryRead(path) === '') fs.rmSync(path, { force: true })
    } catch {
      // The disk is read-only. The next start ignores the PID of a process that has exited.
    }
  }
}

function assertUnowned(path: string): void {
  const owner = runningOwner(path)
  if (owner === undefined) return
  throw new MusterError(
    'PID_FILE',
    `the pid file ${path} belongs to the agent with process id ${owner}, which is running`,
    { hint: 'stop that agent, or give this one another -pid-file' },
  )
}

/**
 * Returns the PID of the agent that wrote the file, if it is still running. After a reboot the PID may belong to an
 * unrelated process, which must not block startup. The data directory has its own lock.
 */
function runningOwner(path: string): number | undefined {
  const pid = readPid(path)
  return pid !== undefined && pid !== process.pid && isAgent(pid) ? pid : undefined
}

function readPid(path: string): number | undefined {
  const pid = Number(tryRead(path)?.trim())
  return Number.isSafeInteger(pid) && pid > 0 ? pid : undefined
}

/** @throws MusterError NOT_A_FILE, because writing to a pipe would block forever */
function tryRead(path: string): string | undefined {
  try {
    return readSmallFile(path)
  } catch (error) {
    if (error instanceof MusterError) throw error
    return undefined
  }
}

/** Whether the process runs the same executable with an `agent` argument. False if that is unknown. */
function isAgent(pid: number): boolean {
  const args = platform.processes.commandLine(pid) ?? []
  return args.includes('agent') && args.some(arg => basename(arg) === basename(process.argv[1] ?? ''))
}

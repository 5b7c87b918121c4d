import { closeSync } from 'node:fs'
import { MusterError } from '../../../lib/errors.js'
import { spawn } from '../../../lib/process/spawn.js'
import { systemProcesses } from '../../index.js'
import type { LaunchedProcess, ProcessExit } from './state-machine/runner.js'
import { openLogForWriting } from './logs/log-tail.js'

/**
 * Starts etcd so that it outlives the agent: in its own session, out of reach of Ctrl-C and terminal hangups, and
 * logging to a file instead of a pipe. Rejects with ETCD_FAILED if it cannot be started.
 */
export function runEtcd(
  program: string,
  args: readonly string[],
  directory: string,
  env: NodeJS.ProcessEnv,
): Promise<LaunchedProcess> {
  const log = openLogForWriting(directory)
  try {
    const child = spawn(program, args, { cwd: directory, env, detached: true, stdio: ['ignore', log, log] })
    const ended = new Promise<ProcessExit>(resolve => {
      child.once('exit', (code, signal) => {
        resolve({ ...(code !== null && { code }), ...(signal !== null && { signal }) })
      })
    })
    return new Promise((resolve, reject) => {
      child.once('error', cause => {
        reject(new MusterError('ETCD_FAILED', `etcd cannot be started: ${cause.message}`, { cause }))
      })
      child.once('spawn', () => {
        child.unref()
        const pid = child.pid ?? 0
        resolve({ pid, started: systemProcesses.started(pid) ?? '', isAdopted: false, ended })
      })
    })
  } finally {
    closeSync(log)
  }
}

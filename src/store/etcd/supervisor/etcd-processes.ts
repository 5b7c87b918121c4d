import { readFileSync } from 'node:fs'
import type { Clock } from '../../../lib/async/clock.js'
import { unlessThrows } from '../../../lib/errors.js'
import { systemProcesses } from '../../../lib/fs/lock-owner.js'
import { dataFolder } from './arguments.js'
import { tryListFolder } from '../../../lib/fs/folder.js'

/*
 * Finds, signals and waits for etcd processes by PID, including those that a previous agent left running.
 */

/**
 * An etcd process that uses a directory, started by this agent or a previous one. `started`, its start time,
 * distinguishes it from a later process with the same PID.
 */
export interface FoundEtcd {
  readonly pid: number
  readonly started: string
  readonly args: readonly string[]
  /** The port in its `HTTP_PROXY`: the agent's proxy to members whose addresses have changed. Undefined for none. */
  readonly proxyPort: number | undefined
}

/** Identifies a process: its pid may be reused. */
type ProcessIdentity = Pick<FoundEtcd, 'pid' | 'started'>

/** Poll interval for a process that is not our child. */
const exitPollIntervalMs = 100

/**
 * Finds the etcd processes that use a directory by scanning command lines in /proc; empty without /proc. Unlike a PID
 * file, this finds an etcd whose agent was killed right after starting it, and never matches a recycled PID. Only
 * process group leaders count, since every etcd is started as one.
 */
export function findEtcds(directory: string): readonly FoundEtcd[] {
  const flag = `--data-dir=${dataFolder(directory)}`
  return tryListFolder('/proc')
    .filter(name => /^\d+$/.test(name))
    .map(Number)
    .flatMap(pid => {
      const args = readProcFile(`/proc/${pid}/cmdline`).split('\0').slice(1, -1)
      const started = systemProcesses.started(pid)
      if (!args.includes(flag) || started === undefined || !systemProcesses.isAlive(pid) || !isGroupLeader(pid))
        return []
      const proxy = /(?:^|\0)HTTP_PROXY=http:\/\/127\.0\.0\.1:(\d+)(?:\0|$)/.exec(readProcFile(`/proc/${pid}/environ`))
      return [{ pid, started, args, proxyPort: proxy === null ? undefined : Number(proxy[1]) }]
    })
}

/** Whether the same process is still running. */
const isAlive = ({ pid, started }: ProcessIdentity): boolean =>
  systemProcesses.isAlive(pid) && (started === '' || systemProcesses.started(pid) === started)

export const waitForExit = (etcd: ProcessIdentity, clock: Clock): Promise<void> =>
  new Promise(resolve => {
    const poll = (): void => {
      if (isAlive(etcd)) clock.after(exitPollIntervalMs, poll)
      else resolve()
    }
    poll()
  })

/** Sends a signal to the process and its children. Does nothing if it has exited. */
export function signalEtcd(etcd: ProcessIdentity, signal: NodeJS.Signals): void {
  if (!isAlive(etcd)) return
  try {
    process.kill(-etcd.pid, signal)
  } catch {
    // The process exited in the meantime.
  }
}

function isGroupLeader(pid: number): boolean {
  const stat = readProcFile(`/proc/${pid}/stat`)
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[2] === String(pid)
}

/** Returns '' if the process belongs to another user or has exited. */
const readProcFile = (file: string): string => unlessThrows(() => readFileSync(file, 'latin1')) ?? ''

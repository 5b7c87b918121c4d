import fs from 'node:fs'
import path from 'node:path'
import { errorMessage, unlessThrows } from '../../lib/errors.js'
import { openFileLimit } from '../../lib/process/open-file-limit.js'
import { platform } from '../../lib/platform/index.js'
import { systemdOutput } from './system-output.js'
import type { DoctorResult, DoctorContext } from './types.js'

/** Free bytes below which the disk counts as nearly full. etcd alone can temporarily need this much. */
const minFreeBytes = 1024 ** 3

/** File descriptors that a busy agent can need. Each waiting client uses one. */
const minFileLimit = 4096

/**
 * Checks that the clock is synchronized, since certificates and token expiry depend on it. Reports nothing if systemd
 * gives no status.
 */
export async function examineClock(): Promise<readonly DoctorResult[]> {
  switch ((await systemdOutput(['timedatectl', 'show', '--property=NTPSynchronized', '--value'])).trim()) {
    case 'yes':
      return [{ topic: 'clock', state: 'good', message: 'synchronized with time servers' }]
    case 'no':
      return [
        {
          topic: 'clock',
          state: 'warning',
          message: 'not synchronized with a time server; certificates and token expiry depend on it',
          remedy: 'install and start systemd-timesyncd, chrony or ntpsec',
        },
      ]
    default:
      return []
  }
}

/** Checks the free space for the data directory. */
export function examineDisk({ settings: { dataDir } }: DoctorContext): readonly DoctorResult[] {
  if (dataDir === '') return []
  try {
    const { bavail, bsize } = fs.statfsSync(nearestFolder(path.resolve(dataDir)))
    const free = bavail * bsize
    const message = `${(free / 1e9).toFixed(1)} GB are free for ${dataDir}`
    return [
      free > minFreeBytes
        ? { topic: 'disk', state: 'good', message }
        : {
            topic: 'disk',
            state: 'warning',
            message,
            remedy: 'free up space or move data_dir: registrations and writes fail on a full disk',
          },
    ]
  } catch (error) {
    return [{ topic: 'disk', state: 'bad', message: `cannot inspect data_dir: ${errorMessage(error)}` }]
  }
}

const nearestFolder = (folder: string): string =>
  fs.existsSync(folder) || folder === path.dirname(folder) ? folder : nearestFolder(path.dirname(folder))

/** Checks the open file limit of agents on this machine. Reports nothing if none is running. */
export function examineFileLimits(): readonly DoctorResult[] {
  const agents = agentProcesses().flatMap(pid => {
    const limit = openFileLimit(pid)
    return limit === undefined ? [] : [{ pid, limit, open: openFiles(pid) }]
  })
  if (agents.length === 0) return []
  const low = agents.filter(({ limit, open }) => limit < minFileLimit || open > limit * 0.8)
  if (low.length === 0)
    return [
      { topic: 'files', state: 'good', message: 'the open file limit is sufficient for the agents on this machine' },
    ]
  return low.map(({ pid, limit, open }) => ({
    topic: 'files',
    state: 'warning',
    message: `the agent with process id ${pid} may open ${limit} files and has ${open} open`,
    remedy: 'raise LimitNOFILE with "systemctl edit muster", or use "ulimit -n" if the agent is started manually',
  }))
}

/** Returns 0 for another user's process, which only root can inspect. */
function openFiles(pid: string): number {
  return unlessThrows(() => fs.readdirSync(`/proc/${pid}/fd`).length) ?? 0
}

const agentProcesses = (): readonly string[] =>
  platform.files.listKernelFolder('/proc').filter(pid => /^\d+$/.test(pid) && isAgent(pid))

function isAgent(pid: string): boolean {
  const [, program = '', command] = platform.processes.commandLine(Number(pid)) ?? []
  return path.basename(program) === 'muster.js' && command === 'agent'
}

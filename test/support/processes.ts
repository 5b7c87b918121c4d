import fs from 'node:fs'

/** Returns the PIDs of the processes whose arguments mention one of the directories or a path below it. */
export function processesOf(directories: readonly string[], program?: string): number[] {
  return fs
    .readdirSync('/proc')
    .filter(name => /^\d+$/.test(name))
    .map(Number)
    .filter(pid => {
      if (pid === process.pid) return false
      const [command = '', ...args] = commandLineOf(pid)
      if (program !== undefined && !command.endsWith(program)) return false
      return args.some(arg => directories.some(directory => arg.includes(directory)))
    })
}

/** Sends a signal to each process, ignoring those that have exited. */
export function killAll(pids: readonly number[], signal: NodeJS.Signals = 'SIGKILL'): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal)
    } catch {
      // It has already exited.
    }
  }
}

export const isRunning = (pid: number): boolean => fs.existsSync(`/proc/${pid}`)

/** A zombie counts as exited. */
export function hasExited(pid: number): boolean {
  try {
    return fs.readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ')
  } catch {
    return true
  }
}

function commandLineOf(pid: number): string[] {
  try {
    return fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')
  } catch {
    return []
  }
}

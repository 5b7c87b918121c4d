import path from 'node:path'
import { errorCode } from '../errors.js'
import { tryReadFile } from '../fs/try-read-file.js'

/** The systemd unit that runs this process. */
export interface SystemdUnit {
  readonly name: string
  readonly user: string
  /** The directories that systemd created for it. */
  readonly directories: readonly string[]
}

/** Returns the unit of which this is the main process, or undefined outside systemd. */
export function ownUnit(env = process.env): SystemdUnit | undefined {
  // Every descendant of a unit inherits these, for example a shell in a CI runner.
  const isMain = [undefined, String(process.pid), String(process.ppid)].includes(env.SYSTEMD_EXEC_PID)
  if (env.INVOCATION_ID === undefined || !isMain) return undefined
  return {
    name: /\/([^/\n]+\.service)$/m.exec(tryReadFile('/proc/self/cgroup') ?? '')?.[1] ?? 'muster.service',
    user: env.USER ?? 'root',
    directories: [env.STATE_DIRECTORY, env.LOGS_DIRECTORY, env.RUNTIME_DIRECTORY].flatMap(one => one?.split(':') ?? []),
  }
}

/** Explains an EROFS or EACCES error of a file, or one that it caused, by the unit's restrictions. */
export function sandboxHint(error: unknown, unit = ownUnit()): string | undefined {
  if (unit === undefined || !(error instanceof Error)) return undefined
  // A Unix socket has an address instead of a path.
  const { address, path: file = address } = error as { path?: string; address?: string }
  if (!['EROFS', 'EACCES'].includes(errorCode(error) ?? '') || file === undefined || !path.isAbsolute(file))
    return sandboxHint(error.cause, unit)
  const writable = unit.directories.length === 0 ? '' : ` and lets it write in ${unit.directories.join(', ')}`
  return `systemd runs ${unit.name} as the user ${unit.user}${writable}. Another directory must be writable by that user, and listed as ReadWritePaths= with "systemctl edit ${unit.name}"`
}

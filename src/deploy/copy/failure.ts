import type { Access } from './access.js'
import { markers } from './ssh.js'

export interface Failure {
  readonly cause: 'unreachable' | 'permission' | 'other'
  readonly reason: string
  /** The end of what the program has printed, without secrets. */
  readonly output: string
  readonly hint?: string
}

// ssh exits with 255 for all its own errors, and sudo with 1, so only their messages name the cause.
const loginDenied = /Permission denied \([a-z]|Too many authentication failures/
const noSudo = /sudo: (?:command )?not found/
const sudoDenied =
  /^sudo\S*: .*(?:is required|must have a tty|can't do that)|not in the sudoers|not allowed to|may not run sudo/m
const denied = /Permission denied|Operation not permitted|Access denied|Interactive authentication required/
/** rsync itself reports a reset whenever its other side exits early, as on a full disk. */
const noConnection =
  /^(?!rsync).*(?:Connection (?:refused|closed|reset)|timed out|No route to|is unreachable|is down|not resolve hostname)/m

/** Names the cause of a failure of rsync or ssh. */
export function diagnose(failure: Failure, { sudo, target }: Access, program: 'rsync' | 'systemctl'): Failure {
  const { output } = failure
  const found = (cause: Failure['cause'], reason: string, hint: string): Failure => ({ cause, reason, output, hint })
  if (output.includes(markers.noRsync))
    return found('other', 'rsync is not installed on the machine', 'install rsync there, or use -copy')
  if (output.includes(markers.noTarget))
    return found(
      'other',
      `${target} does not exist on the machine`,
      `create it there with "install -d -g muster -m 750 ${target}", or pass another -target`,
    )
  // A jump host that denies the login also closes the connection, so these come before `noConnection`.
  if (loginDenied.test(output))
    return found('permission', 'ssh cannot log in', 'give ssh a key for the account, or name another with -user')
  if (output.includes('Host key verification failed'))
    return found('other', 'ssh does not trust the host key', 'verify the key, and add it to known_hosts')
  if (sudo && noSudo.test(output))
    return found('other', 'sudo is not installed on the machine', 'install sudo there, or deploy without -sudo')
  if (sudo && sudoDenied.test(output))
    return found(
      'permission',
      `sudo does not let the account run ${program}`,
      `allow ${program} in sudoers with NOPASSWD, or name another account with -user`,
    )
  if (output.includes(markers.notWritable) || denied.test(output))
    return found(
      'permission',
      program === 'rsync' ? `the account cannot write to ${target}` : 'the account may not restart the agent',
      sudo ? 'check that -sudo makes the account of -user root' : 'pass -sudo, or name another account with -user',
    )
  if (noConnection.test(output)) return { cause: 'unreachable', reason: 'ssh cannot reach the machine', output }
  return failure
}

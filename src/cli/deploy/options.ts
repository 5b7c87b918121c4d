import { MusterError } from '../../lib/errors.js'
import { flagIsSet, flagValue, type FlagSpec, type ParsedFlags } from '../../lib/process/flags.js'
import { waitTime } from '../input/wait-flag.js'
import { wantsJson } from '../output/format.js'

const defaults = { waitMs: 120_000, target: '/etc/muster-deploy', user: 'root' }

const list = { type: 'string', repeatable: true, rejectsEmpty: true, placeholder: 'NAME' } as const
const single = { type: 'string', rejectsEmpty: true } as const

export const deployFlags: readonly FlagSpec[] = [
  { name: 'dry-run', type: 'bool', help: 'print the stages, but take no lock and copy nothing' },
  {
    name: 'wait',
    ...single,
    placeholder: 'DURATION',
    help: 'how long each stage may take to become healthy (default 2m)',
  },
  {
    name: 'first',
    ...list,
    help: 'deploy to this host first and alone, even if its agent is down or the lock cannot be written; may be a pattern with `*` and `?`',
  },
  { name: 'skip', ...list, help: 'leave this host as it is; may be a pattern' },
  {
    name: 'allow-removal',
    ...list,
    help: 'let the commit remove SERVICE with its tags, TAG.SERVICE or NAME.query; may be a pattern',
  },
  { name: 'target', ...single, placeholder: 'DIR', help: `directory on the machines (default ${defaults.target})` },
  { name: 'user', ...single, placeholder: 'NAME', help: `user for SSH (default ${defaults.user})` },
  {
    name: 'copy',
    ...single,
    placeholder: 'COMMAND',
    help: 'shell command to run instead of rsync; it must make common/ and hosts/$MUSTER_HOST/ in $MUSTER_TARGET on that host equal to those in $MUSTER_SOURCE, and it runs twice',
  },
]

export interface DeployOptions {
  /** Undefined for `HEAD`. */
  readonly commit: string | undefined
  readonly isDryRun: boolean
  readonly isJson: boolean
  readonly waitMs: number
  readonly first: readonly string[]
  readonly skip: readonly string[]
  readonly allowedRemovals: readonly string[]
  /** Absolute, without a trailing slash. */
  readonly target: string
  readonly user: string
  readonly copy: string | undefined
}

/** rsync and ssh pass these on as parts of their own arguments, and of a command for the remote shell. */
export const isPlainName = (text: string): boolean => /^\w[\w.-]*$/.test(text)

/** @throws MusterError USAGE */
export function readOptions(flags: ParsedFlags): DeployOptions {
  const [commit, ...more] = flags.positional
  if (more.length > 0 || commit === '')
    throw usage('deploy accepts one commit, which must not be empty', 'to choose hosts, pass -first=NAME or -skip=NAME')
  const copy = flagValue(flags, 'copy')
  const user = flagValue(flags, 'user') ?? defaults.user
  const target = (flagValue(flags, 'target') ?? defaults.target).replace(/\/+$/, '')
  if (copy === undefined && !isPlainName(user))
    throw usage(`-user: ${JSON.stringify(user)} is no user name`, 'use letters, digits, "_", "." and "-"')
  if (!(copy === undefined ? /^\/[\w./+-]+$/ : /^(?:[a-z]:)?[/\\]./i).test(target))
    throw usage(
      `-target: ${JSON.stringify(flagValue(flags, 'target'))} is not a plain absolute path`,
      `write the parent directory of common and hosts on the machines, such as ${defaults.target}`,
    )
  return {
    commit,
    isDryRun: flagIsSet(flags, 'dry-run'),
    isJson: wantsJson(flags),
    waitMs: waitTime(flags) ?? defaults.waitMs,
    first: flags.values.get('first') ?? [],
    skip: flags.values.get('skip') ?? [],
    allowedRemovals: flags.values.get('allow-removal') ?? [],
    target,
    user,
    copy,
  }
}

const usage = (message: string, hint: string): MusterError => new MusterError('USAGE', message, { hint })

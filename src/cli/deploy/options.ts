import { expandEnvFlag } from '../../config/index.js'
import type { DeployRequest } from '../../deploy/index.js'
import { MusterError } from '../../lib/errors.js'
import {
  boolFlag,
  flagIsSet,
  flagValue,
  selectorFlag,
  stringFlag,
  type FlagSpec,
  type ParsedFlags,
} from '../../lib/process/flags.js'
import { defaultTarget } from '../../model/fleet-file.js'
import { expansionOf } from '../config/expansion.js'
import { waitTime } from '../input/flag-values.js'
import type { Io } from '../output/io.js'

const defaultWaitMs = 120_000

const list = { repeatable: true, rejectsEmpty: true } as const
const single = { rejectsEmpty: true } as const

export const deployFlags: readonly FlagSpec[] = [
  boolFlag('init', 'write deploy.json5 and common/, and print the commands that create the token; deploy nothing'),
  selectorFlag(
    'dir',
    'DIR',
    'directory of the fleet (default: the nearest one with deploy.json5, or else the top of the repository)',
  ),
  boolFlag('dry-run', 'print the stages, their changes, the drift and the restarts, but take no lock and copy nothing'),
  stringFlag('wait', 'DURATION', 'how long each stage may take to become healthy (default 2m)', single),
  stringFlag(
    'first',
    'NAME',
    'deploy to this host first and alone, even if its agent is down or the lock cannot be written; may be a pattern with `*` and `?`',
    list,
  ),
  stringFlag('skip', 'NAME', 'leave this host as it is; may be a pattern', list),
  stringFlag('overwrite', 'NAME', 'undo the changes that were made by hand on this host; may be a pattern', list),
  stringFlag(
    'allow-removal',
    'NAME',
    'let the commit remove SERVICE with its tags, TAG.SERVICE, NAME.query, or a DNS setting such as domain=consul; may be a pattern',
    list,
  ),
  boolFlag('restart', 'restart the agents whose changed settings need it, over SSH'),
  stringFlag('target', 'DIR', `directory on the machines (default ${defaultTarget})`, single),
  stringFlag('user', 'NAME', 'user for SSH (default root)', single),
  boolFlag('sudo', 'run rsync and the restart on the machines through `sudo -n`'),
  stringFlag(
    'copy',
    'COMMAND',
    'shell command to run instead of rsync; it must make common/ and hosts/$MUSTER_HOST/ in $MUSTER_TARGET on that host equal to those in $MUSTER_SOURCE, and it runs three times',
    single,
  ),
  stringFlag(
    'restart-command',
    'COMMAND',
    'shell command that restarts the agent of $MUSTER_HOST; it gets the variables of -copy, and implies -restart',
    single,
  ),
  expandEnvFlag,
]

/** @throws MusterError USAGE */
export function readRequest(flags: ParsedFlags, io: Pick<Io, 'cwd' | 'env'>): DeployRequest {
  const [commit, ...more] = flags.positional
  if (more.length > 0 || commit === '')
    throw usage('deploy accepts one commit, which must not be empty', 'to choose hosts, pass -first=NAME or -skip=NAME')
  const access = readAccess(flags)
  return {
    cwd: io.cwd,
    env: io.env,
    commit,
    directory: flagValue(flags, 'dir'),
    isDryRun: flagIsSet(flags, 'dry-run'),
    waitMs: waitTime(flags) ?? defaultWaitMs,
    first: flags.values.get('first') ?? [],
    skip: flags.values.get('skip') ?? [],
    overwrite: flags.values.get('overwrite') ?? [],
    allowedRemovals: flags.values.get('allow-removal') ?? [],
    restarts: flagIsSet(flags, 'restart') || access.restartCommand !== undefined,
    access,
    loadOptions: expansionOf(flags, io),
  }
}

function readAccess(flags: ParsedFlags): DeployRequest['access'] {
  const copy = flagValue(flags, 'copy')
  const restartCommand = flagValue(flags, 'restart-command')
  if (copy !== undefined && flagIsSet(flags, 'restart') && restartCommand === undefined)
    throw usage('-restart uses SSH, which -copy replaces', 'pass -restart-command=COMMAND instead')
  if (copy !== undefined && flagIsSet(flags, 'sudo'))
    throw usage('-sudo has no meaning with -copy', 'write sudo into the command')
  return {
    target: flagValue(flags, 'target'),
    user: flagValue(flags, 'user'),
    sudo: flags.values.has('sudo') ? flagIsSet(flags, 'sudo') : undefined,
    copy,
    restartCommand,
  }
}

const usage = (message: string, hint: string): MusterError => new MusterError('USAGE', message, { hint })

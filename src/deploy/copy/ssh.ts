// The command lines that reach a machine over SSH. The host, the user and the target must be plain.
import path from 'node:path'
import { revisionFileName } from '../../config/index.js'
import type { Access, Environment } from './access.js'

export type Part = 'revision' | 'files'

/** The script on the machine prints these, since rsync does not pass on its exit code reliably. */
export const markers = {
  noRsync: 'muster: rsync is not installed',
  noTarget: 'muster: the target does not exist',
  notWritable: 'muster: this account cannot write to',
} as const

/**
 * A child process has no terminal, so ssh could only prompt through a graphical program. Unlike an option, these
 * variables also reach the ssh for a jump host, and one behind `RSYNC_RSH`.
 */
export const withoutPrompts: Environment = { SSH_ASKPASS: 'false', SSH_ASKPASS_REQUIRE: 'never' }

/** `RSYNC_RSH` may name a program that has none of the options of ssh. */
const remoteShell = (env: Environment): string =>
  env.RSYNC_RSH?.trim() ? env.RSYNC_RSH : 'ssh -o BatchMode=yes -o ConnectTimeout=30'

/** Splits as rsync does: at spaces outside quotes. Within quotes, a doubled quote stands for itself. */
const wordsOf = (command: string): readonly string[] =>
  (command.match(/(?:'[^']*'|"[^"]*"|[^ '"])+/g) ?? []).map(word =>
    word.replaceAll(/(['"])((?:\1\1|(?!\1).)*)\1/gs, (_, quote: string, text: string) =>
      text.replaceAll(quote + quote, quote),
    ),
  )

export function restartCommand({ user, sudo }: Access, env: Environment, host: string): readonly string[] {
  const login = user === '' ? [host] : ['-l', user, host]
  return [...wordsOf(remoteShell(env)), ...login, `${sudo ? 'sudo -n ' : ''}systemctl restart muster`]
}

/**
 * All options exist in rsync 2.6.9, which macOS has.
 *
 * Only root and the owner may change a mode. Root therefore lets rsync set all modes, and compares the files by
 * checksum. Any other account leaves the modes of directories alone and replaces every file, so that it owns them all.
 */
export function rsyncCommand(
  access: Access,
  env: Environment,
  { host, source, part }: { readonly host: string; readonly source: string; readonly part: Part },
): readonly string[] {
  const { user, sudo, target } = access
  const paths = part === 'files' ? ['common', `hosts/${host}`] : [`hosts/${host}/${revisionFileName}`]
  const isRoot = sudo || user === 'root'
  const modes = isRoot
    ? ['--perms', '--chmod=u=rwX,go=rX', '--checksum']
    : ['--executability', '--chmod=u=rwX,go=rX,Dg+w', '--ignore-times']
  // With the delays, a service can move to another file without disappearing during a slow copy.
  const delays = part === 'files' ? ['--delay-updates', '--delete-after'] : []
  const steps = isRoot ? [`exec ${sudo ? 'sudo -n ' : ''}rsync "$@"`] : unprivilegedSteps(target, host, paths)
  // One line in single quotes means the same to every login shell.
  const script = [...prerequisites(target), ...steps].join('; ')
  return [
    ...['rsync', '--recursive', '--relative', '--copy-links', '--force', ...modes, ...delays],
    `--rsh=${remoteShell(env)}`,
    `--rsync-path=sh -c '${script}' sh`,
    ...paths.map(relative => `${path.resolve(source)}/./${relative}`),
    `${user === '' ? '' : `${user}@`}${host}:${target}/`,
  ]
}

const prerequisites = (target: string): readonly string[] => [
  'export LC_ALL=C',
  'fail() { echo "$*" >&2; exit 1; }',
  `command -v rsync >/dev/null || fail "${markers.noRsync}"`,
  // rsync would create the target, and open it to all accounts. `test -d` cannot tell a missing one from a hidden one.
  `case $(ls -d ${target}/. 2>&1) in *"No such file"*|*"Not a directory"*) fail "${markers.noTarget}";; esac`,
]

/** Rejects an account before anything changes, unless it can write to every directory that a copy may touch. */
function unprivilegedSteps(target: string, host: string, paths: readonly string[]): readonly string[] {
  const trees = `common hosts/${host}`
  const needsWrite = (directory: string): string =>
    `[ -w ${directory} ] || fail "${markers.notWritable} $PWD/${directory}"`
  // In a sticky directory, only the owner of a file can replace it.
  const isClosed = '\\( -perm -1000 -o ! -exec test -r {} -a -w {} -a -x {} \\; \\)'
  const openOwn = '-type d -user $me ! -perm -755 -exec chmod u+rwx,go+rx {} \\; 2>/dev/null'
  return [
    `cd ${target} || fail "${markers.notWritable} ${target}"`,
    'me=$(id -u)',
    `[ -d common -a -d hosts ] || ${needsWrite('.')}`,
    `[ -d hosts/${host} -o ! -d hosts ] || ${needsWrite('hosts')}`,
    `closed=$(find ${trees} -type d ! -user $me ${isClosed} -print -prune 2>/dev/null | head -n 1)`,
    `[ -z "$closed" ] || fail "${markers.notWritable} $PWD/$closed"`,
    `find hosts -prune ${openOwn}`,
    `find ${trees} ${openOwn}`,
    // If a group shares the directories, its other members must be able to deploy into new ones too.
    'umask 022',
    '[ -z "$(find common -prune -perm -2020 2>/dev/null)" ] || umask 002',
    'rsync "$@" || exit',
    // A replaced file inherits the mode of its predecessor, which the agent may be unable to read.
    `find ${paths.join(' ')} -type f ! -perm 644 ! -perm 755 -exec chmod u=rwX,go=rX {} +`,
  ]
}

// Decides which paths a plan compares.
import fs from 'node:fs'
import path from 'node:path'
import { MusterError } from '../../lib/errors.js'
import { tryStat } from '../../lib/fs/file-signature.js'
import { isInside } from '../../lib/fs/paths.js'
import { isConfigFile, listPath } from '../read/listing.js'
import type { Diagnostic } from '../types.js'

export interface Side {
  /** OLD or NEW, as the user wrote it. */
  readonly root: string
  /** The root without the ending that OLD and NEW share: `old` for `old/conf` and `new/conf`. Absolute. */
  readonly checkout: string
  /** What the agent loads, its own directory last. Empty if this side lacks the host. */
  readonly paths: readonly string[]
}

/** The old and the new configuration of one agent. */
export interface PlanTarget {
  readonly host?: string
  readonly before: Side
  readonly after: Side
}

export function singleTarget(oldPath: string, newPath: string): PlanTarget {
  const directoryOf = (root: string): string => path.resolve(root, isDirectory(root) ? '' : '..')
  let a = directoryOf(oldPath)
  let b = directoryOf(newPath)
  const isBelowTop = (one: string): boolean => path.dirname(one) !== path.parse(one).root
  while (a !== b && path.basename(a) === path.basename(b) && [a, b].every(isBelowTop))
    [a, b] = [path.dirname(a), path.dirname(b)]
  return {
    before: { root: oldPath, checkout: a, paths: [oldPath] },
    after: { root: newPath, checkout: b, paths: [newPath] },
  }
}

/**
 * Returns a target for each subdirectory of `hosts` on either side. OLD may lack `hosts` and the shared paths, since
 * the change may create them.
 * @throws MusterError USAGE if the paths do not fit the checkouts
 */
export function hostTargets(
  { before, after }: PlanTarget,
  hosts: string,
  shared: readonly string[],
  { mayBeEmpty = false } = {},
): { readonly targets: readonly PlanTarget[]; readonly diagnostics: readonly Diagnostic[] } {
  const outside = [hosts, ...shared].find(
    one => path.isAbsolute(one) || path.normalize(one).split(path.sep)[0] === '..',
  )
  if (outside !== undefined) throw layoutError(`${outside} is not a path inside OLD and NEW`)
  const newHosts = path.join(after.root, hosts)
  const missing = [before.root, after.root, newHosts].find(one => !isDirectory(one))
  if (missing !== undefined) throw layoutError(`there is no directory ${missing}`)
  const sharedIn = ({ root }: Side): readonly string[] => shared.map(one => path.join(root, one))
  const oldPaths = pathsByHost(
    path.join(before.root, hosts),
    sharedIn(before).filter(one => fs.existsSync(one)),
  )
  const newPaths = pathsByHost(newHosts, sharedIn(after))
  const targets = [...new Set([...oldPaths.keys(), ...newPaths.keys()])].sort().map(host => ({
    host,
    before: { ...before, paths: oldPaths.get(host) ?? [] },
    after: { ...after, paths: newPaths.get(host) ?? [] },
  }))
  if (targets.length === 0 && !mayBeEmpty) throw layoutError(`${newHosts} has no subdirectory for a machine`)
  const strayFiles = entriesIn(newHosts).filter(one => isConfigFile(path.basename(one)) && !isDirectory(one))
  // Without any -shared, a directory of config files next to the hosts was most likely forgotten.
  const forgotten = (shared.length > 0 ? [] : entriesIn(after.root)).filter(
    one => !isInside(newHosts, one) && isDirectory(one) && listPath(one, undefined).files.length > 0,
  )
  const skipped = [...strayFiles, ...forgotten].filter(file => !sharedIn(after).some(one => isInside(one, file)))
  return { targets, diagnostics: skipped.map(notCompared) }
}

/** As in `validate`, a shared directory among the hosts is no host. */
function pathsByHost(hosts: string, shared: readonly string[]): ReadonlyMap<string, readonly string[]> {
  const owns = entriesIn(hosts).filter(own => isDirectory(own) && shared.every(one => path.relative(one, own) !== ''))
  return new Map(owns.map(own => [path.basename(own), [...shared, own]]))
}

/** What the pattern `directory/*` matches. */
const entriesIn = (directory: string): readonly string[] =>
  (isDirectory(directory) ? fs.readdirSync(directory) : [])
    .filter(name => !name.startsWith('.'))
    .map(name => path.join(directory, name))

const isDirectory = (one: string): boolean => tryStat(one)?.isDirectory() === true

const layoutError = (message: string): MusterError =>
  new MusterError('USAGE', message, {
    hint: '-hosts and -shared are relative to both checkouts, as in "muster plan -shared=common -hosts=hosts old new"',
  })

const notCompared = (file: string): Diagnostic => ({
  severity: 'warning',
  code: 'not-compared',
  at: { file, line: 1, column: 1 },
  message: `${file} is not compared: it is not in the directory of a host`,
  hint: 'if all machines load it, name it with -shared',
})

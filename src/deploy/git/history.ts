// Relates the commits that the hosts run to the commit to deploy.
import { memoize } from '../../lib/data/memoize.js'
import { differingPaths, identityOf, noFiles, statesOf } from '../layout/host-files.js'
import { allowedRemovalsIn, basesOf, commitsSince, type Commit } from '../plan/history.js'
import type { Base } from '../plan/types.js'
import type { OpenCommit } from './commit.js'
import type { Git } from './git.js'

/** How many commits are searched for the squashed form of a base, the newest first. */
const maxSquashCandidates = 100

/**
 * Returns the base of each host.
 * @param running the ID of the commit that each host runs
 * @param hosts all hosts, also those that run no commit
 */
export async function readBases(
  commit: OpenCommit,
  running: ReadonlyMap<string, string>,
  hosts: readonly string[],
): Promise<ReadonlyMap<string, Base>> {
  const { git } = commit
  const ids = [...new Set(running.values())]
  const same = new Set<string>()
  for (const id of ids) if (await givesSameFiles(commit, id, hosts)) same.add(id)
  const commits = await commitsSinceJoin(git, [...new Set([commit.id, ...ids])])
  const byId = basesOf(commit.id, ids, { commits, hasSameFiles: id => same.has(id) })
  const forkOf = memoize(async (base: string) => ({
    base,
    join: await joinOf(git, [commit.id, base]),
    candidates: [commit.id, ...commitsSince(base, commit.id, commits)].slice(0, maxSquashCandidates),
  }))
  const bases = new Map<string, Base>()
  for (const [host, id] of running) {
    const base = byId.get(id)
    if (base === undefined) continue
    bases.set(host, { ...base, isContained: base.isContained || (await hasChangesOf(commit, host, await forkOf(id))) })
  }
  return bases
}

/** Returns the values of `Allow-Removal` in the commit's own message. */
export const readAllowedRemovals = async ({ git, id }: OpenCommit): Promise<readonly string[]> =>
  allowedRemovalsIn(await git.run(['log', '-1', '--no-show-signature', '--format=%B', id, '--']))

async function givesSameFiles({ layout, filesIn }: OpenCommit, id: string, hosts: readonly string[]): Promise<boolean> {
  for (const host of hosts) {
    const files = await filesIn(id, host)
    if (files === undefined || identityOf(files) !== identityOf(await layout.filesOf(host))) return false
  }
  return true
}

interface Fork {
  readonly base: string
  /** The common ancestor of the base and the commit to deploy. */
  readonly join: string | undefined
  /** The commit to deploy, and those of its ancestors that the base lacks. */
  readonly candidates: readonly string[]
}

/** Whether a candidate has all that the base has changed for a host since they forked, as after a squash merge. */
async function hasChangesOf({ filesIn }: OpenCommit, host: string, { base, join, candidates }: Fork): Promise<boolean> {
  const files = await filesIn(base, host)
  if (files === undefined) return false
  const states = statesOf(files)
  const atJoin = join === undefined ? undefined : await filesIn(join, host)
  const changed = differingPaths(statesOf(atJoin ?? noFiles), states)
  for (const candidate of candidates) {
    const later = statesOf((await filesIn(candidate, host)) ?? noFiles)
    if (changed.every(path => later.get(path) === states.get(path))) return true
  }
  return false
}

async function joinOf(git: Git, ids: readonly string[]): Promise<string | undefined> {
  return (await git.attempt(['merge-base', '--octopus', ...ids])).out.trim() || undefined
}

/** Reads the history of the commits, back to their common ancestor if they have one. */
async function commitsSinceJoin(git: Git, ids: readonly string[]): Promise<ReadonlyMap<string, Commit>> {
  const join = await joinOf(git, ids)
  const range = [...ids, ...(join === undefined ? [] : [`^${join}`])].map(line => `${line}\n`).join('')
  const log = await git.run(
    ['log', '--stdin', '-z', '--no-show-signature', '--encoding=UTF-8', '--format=%H %P%n%B'],
    range,
  )
  return new Map(
    log.split('\0').map(record => {
      const [header = '', ...message] = record.split('\n')
      const [id = '', ...parents] = header.trim().split(' ')
      return [id, { parents, message: message.join('\n') }]
    }),
  )
}

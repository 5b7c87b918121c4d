// Finds the commits that the hosts run in the clone.
import { basesOf, type Commit } from '../plan/history.js'
import type { Host } from '../plan/types.js'
import type { Git } from './git.js'
import type { Trees } from './trees.js'
import { errorCode, errorMessage } from '../../lib/errors.js'

/** The pasted job of 0.7.0 wrote abbreviated IDs. Any other text never reaches git. */
const commitId = /^[\da-f]{4,64}$/i
/** git abbreviates an ID to at least this by default. A shorter revision that is unknown may be a build number. */
const shortestId = 7

export interface Repository {
  readonly git: Git
  readonly trees: Trees
}

interface Revisions {
  readonly all: readonly string[]
  /** Those that are worth a fetch. */
  readonly required: readonly string[]
}

/** Returns the base for each revision. It fetches from `origin` once if the clone may lack what it needs. */
export async function readBases(
  repository: Repository,
  commit: string,
  revisions: Revisions,
  report: (line: string) => void,
): Promise<ReadonlyMap<string, Host['base']>> {
  const { git, trees } = repository
  let ids = await resolve(git, revisions.all)
  const isShallow = (await git.run(['rev-parse', '--is-shallow-repository'])).trim() === 'true'
  const needsFetch = (revision: string): boolean =>
    ids.has(revision) ? isShallow && ids.get(revision) !== commit : isSurelyId(revision)
  if (revisions.required.some(needsFetch)) {
    await fetch(git, isShallow, report)
    ids = await resolve(git, revisions.all)
  }
  const distinct = [...new Set(ids.values())]
  const identity = await trees.identityOf(commit)
  const same = new Set<string>()
  for (const id of distinct) if ((await trees.identityOf(id)) === identity) same.add(id)
  const commits = await commitsSinceJoin(git, [...new Set([commit, ...distinct])])
  const bases = basesOf(commit, distinct, { commits, hasSameFiles: id => same.has(id) })
  return new Map(
    revisions.all.map(revision => [
      revision,
      bases.get(ids.get(revision) ?? '') ?? (isSurelyId(revision) ? 'missing' : 'none'),
    ]),
  )
}

const isSurelyId = (revision: string): boolean => commitId.test(revision) && revision.length >= shortestId

/** Returns the full ID for each revision that the clone has. */
async function resolve(git: Git, revisions: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const ids = new Map<string, string>()
  for (const revision of new Set(revisions.filter(one => commitId.test(one)))) {
    const id = (await git.read(`${revision}^{commit}`))?.id
    // A branch or a tag may have the same name.
    if (id?.startsWith(revision.toLowerCase()) === true) ids.set(revision, id)
  }
  return ids
}

/** Fetches all branches, because a clone in CI often has only one, and a host may run a commit of another. */
async function fetch(git: Git, isShallow: boolean, report: (line: string) => void): Promise<void> {
  report('Fetching from origin, to find the commits that the hosts run.')
  git.close()
  try {
    await git.run([
      'fetch',
      '--quiet',
      ...(isShallow ? ['--unshallow'] : []),
      'origin',
      '+refs/heads/*:refs/remotes/origin/*',
    ])
  } catch (error) {
    if (errorCode(error) !== 'DEPLOY_GIT') throw error
    report(`Warning: ${errorMessage(error).split('\n')[0]}`)
  }
}

/** Reads the history of the commits, back to their common ancestor if they have one. */
async function commitsSinceJoin(git: Git, ids: readonly string[]): Promise<ReadonlyMap<string, Commit>> {
  const join = await git.run(['merge-base', '--octopus', ...ids]).catch((error: unknown) => {
    if (errorCode(error) !== 'DEPLOY_GIT') throw error
    return ''
  })
  const range = [...ids, ...(join === '' ? [] : [`^${join.trim()}`])].map(line => `${line}\n`).join('')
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

// Finds the commits that the hosts run in the clone.
import type { OpenCommit } from './commit.js'
import type { Git } from './git.js'

/** A job of the user's own may write abbreviated IDs. Any other text never reaches git. */
const commitId = /^[\da-f]{4,64}$/i
/** git abbreviates an ID to at least this by default. A shorter revision that is unknown may be a build number. */
const shortestId = 7

export const isSurelyId = (revision: string): boolean => commitId.test(revision) && revision.length >= shortestId

interface Revisions {
  readonly all: readonly string[]
  /** Those that are worth a fetch. */
  readonly required: readonly string[]
}

/** Returns the full ID for each revision that is a commit. It fetches once if the clone may lack what it needs. */
export async function commitsOf(
  { git, id }: OpenCommit,
  revisions: Revisions,
  report: (line: string) => void,
): Promise<ReadonlyMap<string, string>> {
  const ids = await resolve(git, revisions.all)
  const isShallow = await isShallowClone(git)
  const needsFetch = (revision: string): boolean =>
    ids.has(revision) ? isShallow && ids.get(revision) !== id : isSurelyId(revision)
  if (!revisions.required.some(needsFetch)) return ids
  git.close()
  for (const remote of (await git.run(['remote'])).split('\n').filter(name => name !== ''))
    await fetch(git, remote, report)
  return resolve(git, revisions.all)
}

const isShallowClone = async (git: Git): Promise<boolean> =>
  (await git.run(['rev-parse', '--is-shallow-repository'])).trim() === 'true'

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
async function fetch(git: Git, remote: string, report: (line: string) => void): Promise<void> {
  report(`Fetching from ${remote}, to find the commits that the hosts run.`)
  const depth = (await isShallowClone(git)) ? ['--unshallow'] : []
  const branches = `+refs/heads/*:refs/remotes/${remote}/*`
  const { code, err } = await git.attempt(['fetch', '--quiet', ...depth, '--end-of-options', remote, branches])
  if (code !== 0) report(`Warning: git fetch failed: ${err.replaceAll(/\s*\n\s*/g, ' ')}`)
}

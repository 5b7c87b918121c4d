// Combines what git and the fleet status know about each host.
import {
  Git,
  readBases,
  Trees,
  unknownStatus,
  type Host,
  type HostStatus,
  type Repository,
} from '../../deploy/index.js'
import { MusterError } from '../../lib/errors.js'
import { Checkout } from './checkout.js'
import type { Context } from './context.js'

/** A commit of the repository in the working directory. */
export interface OpenCommit extends Repository {
  readonly checkout: Checkout
}

/** Runs `work` with the unpacked commit. @throws MusterError DEPLOY_GIT, DEPLOY_FILES */
export async function withCommit<Result>(
  name: string,
  { io, directory, options }: Context,
  signal: AbortSignal,
  work: (commit: OpenCommit) => Promise<Result>,
): Promise<Result> {
  const git = new Git(io, signal)
  try {
    await git.run(['rev-parse', '--git-dir']).catch((error: unknown) => {
      const message = error instanceof MusterError ? error.message.replace(/^.*?fatal: /s, '') : String(error)
      throw new MusterError('DEPLOY_GIT', message, { hint: 'run this command in a clone of the repository to deploy' })
    })
    const id = (await git.read(`${name}^{commit}`))?.id
    if (id === undefined)
      throw new MusterError('DEPLOY_GIT', `${JSON.stringify(name)} names no commit in this clone`, {
        hint: 'give a commit ID, a branch or a tag, and fetch it first; to choose hosts, pass -first=NAME or -skip=NAME',
      })
    const trees = new Trees(git)
    const checkout = await Checkout.unpack(id, { trees, directory, target: options.target, signal })
    return await work({ git, trees, checkout })
  } finally {
    git.close()
  }
}

/** Whether `common` or `hosts` differs from `HEAD` in the work tree. A bare repository has none. */
export const hasUncommittedChanges = (git: Git): Promise<boolean> =>
  git.run(['status', '--porcelain', '--', ':/common', ':/hosts']).then(
    changes => changes !== '',
    () => false,
  )

/** Compares each host with the commit that it runs. */
export async function compareHosts(
  commit: OpenCommit,
  statuses: ReadonlyMap<string, HostStatus>,
  skipped: readonly string[],
  report: (line: string) => void,
): Promise<readonly Host[]> {
  const { checkout } = commit
  const statusOf = (name: string): HostStatus => statuses.get(name) ?? unknownStatus
  const revisionsOf = (names: readonly string[]) => names.map(name => statusOf(name).revision)
  const revisions = {
    all: revisionsOf(checkout.hosts),
    required: revisionsOf(checkout.hosts.filter(name => !skipped.includes(name))),
  }
  const bases = await readBases(commit, checkout.commit, revisions, report)
  const baseOf = (name: string): Host['base'] => bases.get(statusOf(name).revision) ?? 'none'
  const compared = await checkout.compare(name => idOf(baseOf(name)))
  return compared.map(host => ({ ...host, ...statusOf(host.name), base: baseOf(host.name) }))
}

export const idOf = (base: Host['base']): string | undefined => (typeof base === 'object' ? base.id : undefined)

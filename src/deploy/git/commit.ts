// Finds the commit to deploy, and the fleet in it.
import fs from 'node:fs'
import path from 'node:path'
import { memoize } from '../../lib/data/memoize.js'
import { errorCode, MusterError } from '../../lib/errors.js'
import { fleetFileName } from '../../model/fleet-file.js'
import { shortCommit } from '../../model/revision.js'
import { UnusableFiles } from '../layout/file-source.js'
import type { HostFiles } from '../layout/host-files.js'
import { Layout } from '../layout/layout.js'
import { Git, type GitContext } from './git.js'
import { Trees } from './trees.js'

export interface CommitRequest extends GitContext {
  /** As the user has written it. */
  readonly name: string
  /** The value of `-dir`. */
  readonly directory: string | undefined
}

export interface OpenCommit {
  readonly git: Git
  readonly id: string
  /** Whether it was named by its ID or a tag, which do not move. Only then may it undo a deployment. */
  readonly isFixed: boolean
  readonly layout: Layout
  /** Resolves with the fleet in another commit, or undefined if that commit has no usable one. */
  readonly layoutIn: (commit: string) => Promise<Layout | undefined>
  /** Resolves with the files that a host gets from another commit, or undefined if that commit has no usable ones. */
  readonly filesIn: (commit: string, host: string) => Promise<HostFiles | undefined>
}

/** Runs `work` while git reads the repository. @throws MusterError DEPLOY_GIT, DEPLOY_FILES */
export async function withCommit<Result>(
  request: CommitRequest,
  signal: AbortSignal,
  work: (commit: OpenCommit) => Promise<Result>,
): Promise<Result> {
  const start = path.resolve(request.cwd, request.directory ?? '')
  // The directory may exist only in the commit.
  const cwd = ancestorsOf(start).find(one => fs.existsSync(one)) ?? request.cwd
  const git = new Git({ cwd, env: request.env }, signal)
  try {
    const prefix = await prefixOf(git)
    const { id, isFixed } = await resolveName(git, request.name)
    const trees = new Trees(git)
    const named = path.posix.join(prefix, path.relative(cwd, start).replaceAll(path.sep, '/'), '.')
    const directory = request.directory === undefined ? await nearestFleet(trees, id, named, cwd) : named
    const layout = await Layout.read(trees.sourceOf(id), directory)
    if (layout === undefined) throw noFleet(id, directory)
    return await work({ git, id, isFixed, layout, ...otherCommits(git, trees, layout) })
  } finally {
    git.close()
  }
}

/** Whether the fleet's files in the work tree differ from `HEAD`. A bare repository has none. */
export async function hasUncommittedChanges({ git, layout }: OpenCommit): Promise<boolean> {
  const names = ['common', 'hosts', 'roles', fleetFileName]
  const paths = names.map(name => `:(top,literal)${path.posix.join(layout.directory, name)}`)
  return (await git.attempt(['status', '--porcelain', '--', ...paths])).out !== ''
}

/** The working directory, from the top of the repository. */
async function prefixOf(git: Git): Promise<string> {
  const { code, out, err } = await git.attempt(['rev-parse', '--show-prefix']).catch((error: unknown) => {
    if (errorCode(error) !== 'ENOENT') throw error
    throw new MusterError('DEPLOY_PROGRAM', 'git is not installed, or not on the PATH', { hint: 'install it' })
  })
  if (code === 0) return out.replace(/\/?\n$/, '')
  throw new MusterError('DEPLOY_GIT', err.replace(/^fatal: /, ''), {
    hint: 'run this command in a clone of the repository to deploy, or name one with -dir',
  })
}

async function resolveName(git: Git, name: string): Promise<Pick<OpenCommit, 'id' | 'isFixed'>> {
  const revParse = ['-c', 'core.warnAmbiguousRefs=true', 'rev-parse', '--verify']
  // git resolves an ambiguous name anyway, and only warns.
  const parse = (...args: readonly string[]) => git.attempt([...revParse, ...args], '', { LC_ALL: 'C' })
  const { code, out, err } = await parse('--end-of-options', `${name}^{commit}`)
  const quoted = JSON.stringify(name)
  if (err.includes('is ambiguous'))
    throw new MusterError('DEPLOY_GIT', `${quoted} is ambiguous in this clone`, {
      hint: 'write refs/heads/NAME for a branch, refs/tags/NAME for a tag, or the full commit ID',
    })
  if (code !== 0 && name === 'HEAD')
    throw new MusterError('DEPLOY_GIT', `HEAD names no commit (${err.split('\n')[0]})`, {
      hint: 'commit the files first',
    })
  const id = out.trim()
  if (code !== 0 || !/^[\da-f]+$/.test(id))
    throw new MusterError('DEPLOY_GIT', `${quoted} names no commit in this clone (${err.split('\n')[0]})`, {
      hint: 'give a commit ID, a branch or a tag, and fetch it first; to choose hosts, pass -first=NAME or -skip=NAME',
    })
  const reference = (await parse('--symbolic-full-name', '--end-of-options', name)).out.trim()
  return { id, isFixed: reference === '' || reference.startsWith('refs/tags/') }
}

/** The work tree counts too, so that a commit without the file never selects a fleet further up. */
async function nearestFleet(trees: Trees, commit: string, prefix: string, cwd: string): Promise<string> {
  for (const directory of ancestorsOf(prefix, path.posix)) {
    const file = path.posix.join(directory, fleetFileName)
    if (isAgentDirectory(directory)) continue
    if (fs.existsSync(path.join(cwd, path.posix.relative(`/${prefix}`, `/${file}`)))) return directory
    if ((await trees.sourceOf(commit).fileAt(file)) !== undefined) return directory
  }
  return '.'
}

/** There, a file of that name declares a service. */
const isAgentDirectory = (directory: string): boolean => /(?:^|\/)(?:common|(?:hosts|roles)\/[^/]+)$/.test(directory)

/** The nearest first, starting with the directory itself. */
export function ancestorsOf(directory: string, paths: typeof path = path): readonly string[] {
  const parent = paths.dirname(directory)
  return parent === directory ? [directory] : [directory, ...ancestorsOf(parent, paths)]
}

/** A fleet that has moved is where its cluster ID was in an earlier commit, or else further up. */
function otherCommits(git: Git, trees: Trees, { directory, file }: Layout): Pick<OpenCommit, 'layoutIn' | 'filesIn'> {
  const withClusterId = async (commit: string): Promise<Layout | undefined> => {
    if (file?.cluster_id === undefined) return undefined
    const names = (await git.run(['ls-tree', '-r', '-z', '--name-only', '--full-tree', commit])).split('\0')
    for (const name of names.filter(one => path.posix.basename(one) === fleetFileName)) {
      const parent = path.posix.dirname(name)
      const layout = isAgentDirectory(parent) ? undefined : await Layout.read(trees.sourceOf(commit), parent)
      if (layout?.file?.cluster_id === file.cluster_id) return layout
    }
    return undefined
  }
  const layoutOf = memoize(async (commit: string): Promise<Layout | undefined> => {
    const source = trees.sourceOf(commit)
    let layout = (await Layout.read(source, directory)) ?? (await withClusterId(commit))
    for (const one of ancestorsOf(directory, path.posix).slice(1)) layout ??= await Layout.read(source, one)
    return layout
  })
  return {
    layoutIn: commit => layoutOf(commit).catch(unlessUnusable),
    filesIn: (commit, host) =>
      layoutOf(commit)
        .then(layout => layout?.filesOf(host))
        .catch(unlessUnusable),
  }
}

/** Nothing in a base may prevent the deployment of its fix. */
function unlessUnusable(error: unknown): undefined {
  if (!(error instanceof UnusableFiles)) throw error
}

const noFleet = (commit: string, directory: string): MusterError =>
  new MusterError(
    'DEPLOY_FILES',
    `the commit ${shortCommit(commit)} has no directory ${path.posix.join(directory, 'common')}, and no ${fleetFileName} beside it`,
    { hint: 'run "muster deploy -init" and commit its files, or name the directory of the fleet with -dir' },
  )

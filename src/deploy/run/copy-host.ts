// Brings the commit to one machine, and asks its agent whether it has arrived.
import fs from 'node:fs'
import path from 'node:path'
import { revisionFileName } from '../../config/index.js'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { listAtMost } from '../../lib/text/list-at-most.js'
import { writeFiles } from '../checkout/write-files.js'
import type { Access, Failure, Machines } from '../copy/index.js'
import { noFiles, ownPrefix, pathOn, treeOf, type HostFiles } from '../layout/host-files.js'
import { Disk } from '../plan/drift.js'
import type { ComparedHost } from './compare-hosts.js'
import type { Cluster } from './ports.js'
import { readDisk } from './survey.js'

const maxNamedFiles = 10
/**
 * How long other programs get to notice a changed file, in ms. The commit ID makes the checks run, and they must test
 * the new file's effect. `muster template` notices a source within a second.
 */
const pickUpMs = 3000

export interface CopyDeps {
  readonly commit: string
  readonly access: Access
  readonly machines: Pick<Machines, 'copy' | 'restart'>
  /** Undefined if the agents cannot report. */
  readonly cluster: Cluster | undefined
  readonly directory: string
  readonly signal: AbortSignal
}

/**
 * Copies three times: an empty `REVISION`, which marks the start for the agent, then the files, and then the commit ID.
 * Resolves with undefined on success.
 * @throws the reason of the signal, once the programs have exited
 */
export async function copyHost(compared: ComparedHost, deps: CopyDeps): Promise<Failure | undefined> {
  const { commit, access, machines, cluster, signal } = deps
  const { name, files } = compared.host
  const copy = (part: 'revision' | 'files', source: HostFiles, revision: string) =>
    withSource(name, source, revision, deps, directory => machines.copy(name, directory, part, signal))
  // `-copy` makes the directories equal to its source, so that source has what must not change.
  const isPartial = access.copy === undefined
  const startFailure = await copy('revision', isPartial ? noFiles : presentFiles(compared), '')
  if (startFailure !== undefined) return startFailure
  await cluster?.untilCopyIsReported(name, commit)
  const failure =
    (await compareDisk(compared, undefined, deps))
    ?? (await copy('files', files, ''))
    ?? (await compareDisk(compared, files, deps))
  if (failure !== undefined) return failure
  if (cluster !== undefined && mayBeReadByOthers(compared)) await pause(commandClock, pickUpMs, signal)
  return copy('revision', isPartial ? noFiles : files, `${commit}\n`)
}

/** Whether the host has a service, and gets a file that its agent does not load. */
const mayBeReadByOthers = ({ host, comparison }: ComparedHost): boolean =>
  host.changes.risks.services.size > 0
  && (host.hasStrayFiles || comparison.changes.some(({ row }) => row.Kind === 'file'))

export const restartHost = ({ host: { name, files } }: ComparedHost, deps: CopyDeps): Promise<Failure | undefined> =>
  withSource(name, deps.access.restartCommand === undefined ? noFiles : files, `${deps.commit}\n`, deps, source =>
    deps.machines.restart(name, source, deps.signal),
  )

async function withSource<Result>(
  host: string,
  { common, own }: HostFiles,
  revision: string,
  { directory, signal }: CopyDeps,
  work: (source: string) => Promise<Result>,
): Promise<Result> {
  const parent = await fs.promises.mkdtemp(path.join(directory, 'copy-'))
  const source = path.join(parent, 'source')
  const revisionFile = [revisionFileName, { content: Buffer.from(revision), isProgram: false }] as const
  try {
    await writeFiles(path.join(source, 'common'), common.files, signal)
    await writeFiles(path.join(source, 'hosts', host), [...own.files, revisionFile], signal)
    return await work(source)
  } finally {
    await fs.promises.rm(parent, { recursive: true, force: true })
  }
}

/** The files that the machine has now. Those that no commit has are taken from the commit to deploy. */
function presentFiles({ host, disk, named }: ComparedHost): HostFiles {
  if (disk === undefined) return host.isUnapplied ? host.files : (named ?? host.files)
  const old = named ?? noFiles
  const differing = new Set(disk.differenceFrom(old))
  const treeAt = (prefix: string, directory: keyof HostFiles) => {
    const unchanged = [...old[directory].files].filter(([name]) => !differing.has(prefix + name))
    const replaced = [...host.files[directory].files].filter(([name]) => differing.has(prefix + name))
    return treeOf([...unchanged, ...replaced])
  }
  return { common: treeAt('common/', 'common'), own: treeAt(ownPrefix, 'own') }
}

/** @param files undefined to test only whether the empty `REVISION` has arrived */
async function compareDisk(
  { host, disk: surveyed }: ComparedHost,
  files: HostFiles | undefined,
  { cluster, access }: CopyDeps,
): Promise<Failure | undefined> {
  if (cluster === undefined || surveyed === undefined) return undefined
  const failure = (reason: string, hint: string): Failure => ({ cause: 'other', reason, hint, output: '' })
  const disk = await readDisk(cluster, host.name)
  if (!(disk instanceof Disk))
    return disk.cause === 'too-large'
      ? undefined
      : failure(`it cannot be verified: ${disk.reason}`, 'run the command again')
  const { Directory, Host, Revision } = disk.manifest
  if (Revision !== '')
    return failure(
      `it has not reached ${Directory}/hosts/${Host}, which the agent loads`,
      access.copy === undefined
        ? `compare that with ${access.target}/hosts/${host.name}, and check that ssh leads to this machine`
        : 'correct the command of -copy',
    )
  const differing = files === undefined ? [] : disk.differenceFrom(files).map(one => pathOn(Host, one))
  if (differing.length === 0) return undefined
  return failure(
    `afterwards, these files differ from the commit: ${listAtMost(differing, maxNamedFiles)}`,
    'a copy must delete what the commit lacks, preserve the executable bit, and let the agent read each file',
  )
}

import { randomUUID } from 'node:crypto'
import { availableParallelism } from 'node:os'
import { MusterError } from '../../../lib/errors.js'
import { etcdEnvironment, initialArguments, baseArguments } from './arguments.js'
import type { LaunchedProcess } from './state-machine/runner.js'
import { hasEtcdData, removeSocket } from './data/data.js'
import type { LockedDirectory } from './data/locked-directory.js'
import type { EtcdProcessOptions } from './options.js'
import type { PeerCredentials } from './peers/peer-credentials.js'
import type { Renumbering } from './peers/renumbering.js'
import { runEtcd } from './run-etcd.js'
import type { EtcdStart } from './types.js'
import { recoverWal } from './data/wal-recovery.js'

/**
 * Starts etcd on a locked directory that no etcd is using. Rejects with ETCD_FAILED if it cannot start or has no data
 * to start from.
 */
export async function launchEtcd(
  options: EtcdProcessOptions,
  start: EtcdStart,
  version: string,
  {
    held,
    renumbering,
    credentials,
  }: { readonly held: LockedDirectory; readonly renumbering: Renumbering; readonly credentials: PeerCredentials },
): Promise<LaunchedProcess> {
  const { program, directory, log } = options
  if (start.how === 'found' || start.how === 'enter') renumbering.know([])
  else if (!hasEtcdData(directory))
    throw new MusterError('ETCD_FAILED', `there is no etcd member data in ${directory}`, {
      hint: 'move the directory aside; the server then rejoins its cluster as a new member',
    })
  const { formerUrls, proxyPort } = await renumbering.prepare()
  removeSocket(directory)
  if (start.how === 'alone') await recoverWal(directory, version, log)
  held.heard?.begin()
  const security = credentials.prepare()
  const args = [
    ...baseArguments(options, security, formerUrls, version),
    ...initialArguments(options, security, start, randomUUID()),
  ]
  const machine = { architecture: process.arch, cores: availableParallelism() }
  return runEtcd(program, args, directory, etcdEnvironment(process.env, proxyPort, machine))
}

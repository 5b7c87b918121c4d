import { randomUUID } from 'node:crypto'
import { availableParallelism } from 'node:os'
import { closeSync } from 'node:fs'
import { MusterError } from '../../../lib/errors.js'
import { databaseFile, etcdEnvironment, initialArguments, learnerArguments, baseArguments } from './arguments.js'
import type { LaunchedProcess, ProcessExit } from './state-machine/runner.js'
import { hasEtcdData, removeSocket, retryBrokenSnapshots } from './data/data-directory.js'
import { prepareDatabase } from './data/first-revision.js'
import { storedLearners } from './data/read-database.js'
import type { LockedDirectory } from './data/locked-directory.js'
import type { EtcdProcessOptions } from './options.js'
import type { PeerCredentials } from './peers/peer-credentials.js'
import type { PeerRelocation } from './peers/peer-relocation.js'
import type { EtcdStart, VersionCheck } from './types.js'
import { recoverWal } from './data/wal-recovery.js'
import { spawn } from '../../../lib/process/spawn.js'
import { systemProcesses } from '../../../lib/fs/lock-owner.js'
import { openLogForWriting } from './logs/log-tail.js'

export interface LaunchDeps {
  readonly lockedDirectory: LockedDirectory
  /** Provides the proxy and extra listen URLs that etcd needs if members' addresses have changed. */
  readonly relocation: PeerRelocation
  /** Writes the TLS files for etcd's peer connections. */
  readonly credentials: PeerCredentials
  readonly checkVersion: VersionCheck
}

/**
 * Starts etcd on a locked directory that no etcd is using. Rejects with ETCD_FAILED if it cannot start or has no data
 * to start from, and with the error of `checkVersion`.
 */
export async function launchEtcd(
  options: EtcdProcessOptions,
  start: EtcdStart,
  version: string,
  { lockedDirectory, relocation, credentials, checkVersion }: LaunchDeps,
): Promise<LaunchedProcess> {
  const { program, directory, log } = options
  if (start.how === 'bootstrap' || start.how === 'join') {
    relocation.setMembers([])
    await prepareDatabase(directory, start.how === 'bootstrap' ? start.revision : undefined)
  } else if (!hasEtcdData(directory))
    throw new MusterError('ETCD_FAILED', `there is no etcd member data in ${directory}`, {
      hint: 'move the directory aside; the server then rejoins its cluster as a new member',
    })
  const security = credentials.prepare()
  // The check needs those credentials to query the other members.
  await checkVersion(start, version)
  const { previousUrls, proxyPort } = await relocation.prepare()
  removeSocket(directory)
  retryBrokenSnapshots(directory)
  if (start.how === 'force-new-cluster') await recoverWal(directory, version, log)
  lockedDirectory.logParser?.reset()
  const args = [
    ...baseArguments(options, security, previousUrls, version),
    ...initialArguments(options, security, start, randomUUID()),
    ...learnerArguments(await storedLearners(databaseFile(directory)), version),
  ]
  const machine = { architecture: process.arch, cores: availableParallelism() }
  return runEtcd(program, args, directory, etcdEnvironment(process.env, proxyPort, machine))
}

/**
 * Starts etcd so that it outlives the agent: in its own session, out of reach of Ctrl-C and terminal hangups, and
 * logging to a file instead of a pipe. Rejects with ETCD_FAILED if it cannot be started.
 */
function runEtcd(
  program: string,
  args: readonly string[],
  directory: string,
  env: NodeJS.ProcessEnv,
): Promise<LaunchedProcess> {
  const log = openLogForWriting(directory)
  try {
    const child = spawn(program, args, { cwd: directory, env, detached: true, stdio: ['ignore', log, log] })
    const exited = new Promise<ProcessExit>(resolve => {
      child.once('exit', (code, signal) => {
        resolve({ ...(code !== null && { code }), ...(signal !== null && { signal }) })
      })
    })
    return new Promise((resolve, reject) => {
      child.once('error', cause => {
        reject(new MusterError('ETCD_FAILED', `etcd cannot be started: ${cause.message}`, { cause }))
      })
      child.once('spawn', () => {
        child.unref()
        const pid = child.pid ?? 0
        resolve({ pid, started: systemProcesses.started(pid) ?? '', isFromPreviousAgent: false, exited })
      })
    })
  } finally {
    closeSync(log)
  }
}

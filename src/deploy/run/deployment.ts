// The steps of a deployment around its stages: the commit, validation, the lock, and the repair without it.
import path from 'node:path'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { MusterError } from '../../lib/errors.js'
import { sameName } from '../../lib/text/same-name.js'
import { fleetFileName } from '../../model/fleet-file.js'
import { Checkout } from '../checkout/checkout.js'
import { assertUsable } from '../copy/index.js'
import { hasUncommittedChanges, withCommit, type OpenCommit } from '../git/commit.js'
import { UnusableFiles } from '../layout/file-source.js'
import { isAlive, isServerMember } from '../plan/host-status.js'
import { accessOf } from './access.js'
import type { Cluster, DeployDeps, Lock } from './ports.js'
import type { DeploymentRecord, Outcome } from './record.js'
import { Rollout, type RolloutDeps } from './rollout.js'
import type { Survey } from './survey.js'
import { invalidCommit, validateCommit } from './validate-commit.js'

/** How long a deployment waits for the cluster before a copy, in ms, unless `-wait` is shorter. */
const maxPatienceMs = 30_000
const lockRetryMs = 1000

/** @throws MusterError, or the reason of the signal. `record` then has what has happened. */
export async function runDeployment(deps: DeployDeps, record: DeploymentRecord): Promise<Outcome> {
  const { request, reporter, signal } = deps
  try {
    return await withCommit({ ...request, name: request.commit ?? 'HEAD' }, signal, commit =>
      deploy(commit, deps, record),
    )
  } catch (error) {
    if (!(error instanceof UnusableFiles)) throw error
    reporter.diagnostics(error.diagnostics, new Map())
    throw invalidCommit()
  }
}

async function deploy(commit: OpenCommit, deps: DeployDeps, record: DeploymentRecord): Promise<Outcome> {
  const { request, reporter, directory, signal } = deps
  const access = accessOf(request.access, commit.layout.file)
  record.commit = commit.id
  record.access = access
  if (!request.isDryRun) assertUsable(access, request.env)
  if (request.commit === undefined && (await hasUncommittedChanges(commit)))
    reporter.object({
      severity: 'warning',
      message: 'the files of the fleet have changes that are not committed; only the commit is deployed',
    })
  const checkout = new Checkout({ directory, target: access.target, options: request.loadOptions, signal })
  const hasty = deps.cluster({ signal, patienceMs: 0, allowsStale: true })
  const validated = await validateDirectories(commit, hasty, checkout, deps)
  const validate = async ({ machines }: Survey): Promise<void> => {
    const hosts = machines.map(({ name, status }) => ({ name, isServer: status.isAlive ? status.isServer : undefined }))
    const others = hosts.filter(({ name, isServer }) => !validated.has(name) || validated.get(name) !== isServer)
    await validateCommit(commit, others, checkout, deps)
  }
  const rolloutDeps = { ...deps, commit, access, checkout, record, validate }
  const cluster = deps.cluster({ signal, patienceMs: Math.min(request.waitMs, maxPatienceMs) })
  const prepare = async (): Promise<Rollout> => {
    await assertCluster(commit, cluster)
    return Rollout.prepare(cluster, rolloutDeps)
  }
  if (request.isDryRun) return (await prepare()).preview(cluster)
  const first = await deps.acquireLock(commit.id)
  const lock = first instanceof MusterError ? await repair(first, hasty, rolloutDeps) : first
  if (typeof lock === 'string') return lock
  try {
    return await (await prepare()).run(cluster, lock)
  } finally {
    await lock.release()
  }
}

/**
 * Validates the hosts that have a directory, so that an invalid commit is reported even if the cluster is down or
 * locked. Resolves with the role that was assumed for each.
 */
async function validateDirectories(
  commit: OpenCommit,
  cluster: Cluster,
  checkout: Checkout,
  deps: DeployDeps,
): Promise<ReadonlyMap<string, boolean | undefined>> {
  await cluster.ifReadable(assertCluster(commit, cluster))
  const members = ((await cluster.ifReadable(cluster.members())) ?? []).filter(isAlive)
  const hosts = commit.layout.hostDirectories.map(name => {
    const member = members.find(({ Name }) => sameName(Name, name))
    return { name, isServer: member && isServerMember(member) }
  })
  await validateCommit(commit, hosts, checkout, deps)
  return new Map(hosts.map(({ name, isServer }) => [name, isServer]))
}

async function assertCluster({ layout }: OpenCommit, cluster: Cluster): Promise<void> {
  const wanted = layout.file?.cluster_id
  const found = wanted === undefined ? undefined : await cluster.id()
  if (found === wanted) return
  throw new MusterError(
    'DEPLOY_OTHER_CLUSTER',
    `${path.posix.join(layout.directory, fleetFileName)} is for the cluster ${wanted}, but the agent belongs to the cluster ${found}`,
    {
      hint: 'name an agent of the right cluster with -http-addr, or the right fleet with -dir; if the cluster was rebuilt, commit its new ID',
    },
  )
}

/** Copies to the hosts of `-first` without the lock, and resolves with the lock once the cluster has recovered. */
async function repair(cause: MusterError, cluster: Cluster, deps: RolloutDeps): Promise<Lock | Outcome> {
  const { request, reporter, commit, signal } = deps
  if (request.first.length === 0)
    throw unwritableLock(
      cause,
      `${cause.hint ?? 'run "muster status"'}; if this commit is the repair, name the hosts that need it with -first`,
    )
  reporter.object({
    severity: 'warning',
    message: `the lock cannot be written (${cause.message}), so only the hosts of -first get the commit`,
  })
  const rollout = (await cluster.ifReadable(Rollout.prepare(cluster, deps))) ?? (await Rollout.prepare(undefined, deps))
  const stop = await rollout.repair(cluster)
  if (stop !== undefined) return stop
  const deadline = commandClock.monotonic() + Math.min(request.waitMs, maxPatienceMs)
  reporter.note('Waiting: the cluster must recover before the lock can be written')
  for (;;) {
    const lock = await deps.acquireLock(commit.id)
    if (!(lock instanceof MusterError)) return lock
    if (commandClock.monotonic() >= deadline)
      throw unwritableLock(
        lock,
        'the hosts of -first have the commit; restart their agents if they need it, and run the command again',
      )
    await pause(commandClock, lockRetryMs, signal)
  }
}

const unwritableLock = (cause: MusterError, hint: string): MusterError =>
  new MusterError('DEPLOY_NO_LOCK', `the lock cannot be written: ${cause.message}`, { hint, cause })

// Performs one stage: the copies, the restarts, and the wait for the agents' verdicts.
import { commandClock } from '../../lib/async/clock.js'
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { pause } from '../../lib/async/pause.js'
import { MusterError } from '../../lib/errors.js'
import { listAtMost } from '../../lib/text/list-at-most.js'
import type { Failure } from '../copy/index.js'
import { noFiles } from '../layout/host-files.js'
import { Disk } from '../plan/drift.js'
import { awaitingRestart, blamedHosts, unverifiedOn, type Portion } from '../plan/host-status.js'
import { checkRestart } from '../plan/losses.js'
import { lostSettings } from '../plan/lost-settings.js'
import type { Passed } from '../plan/types.js'
import type { ComparedHost } from './compare-hosts.js'
import { copyHost, restartHost, type CopyDeps } from './copy-host.js'
import type { Cluster, DeployDeps, Lock } from './ports.js'
import type { DeploymentRecord, Outcome } from './record.js'
import { readDisk } from './survey.js'

const parallelCopies = 16
const copyReminderMs = 10_000
const serverPollMs = 500

export interface StageDeps extends CopyDeps, Pick<DeployDeps, 'request' | 'reporter'> {
  readonly record: DeploymentRecord
}

export interface VerifyDeps extends StageDeps {
  readonly cluster: Cluster
  readonly lock: Lock
}

type Stop = Extract<Outcome, 'drift' | 'failed' | 'needs-restart' | 'would-lose-names'>

/** Resolves with undefined if all copies have succeeded. */
export async function copyStage(stage: readonly ComparedHost[], deps: StageDeps): Promise<Stop | undefined> {
  const { record, reporter } = deps
  if (await hasNewDrift(stage, deps)) return 'drift'
  const remind = (): void => {
    reporter.note(`Waiting: the copy to ${listAtMost(record.hostsIn('copying'), 3)} has not ended`)
    reminder = commandClock.after(3 * copyReminderMs, remind)
  }
  let reminder = commandClock.after(copyReminderMs, remind)
  try {
    return await forEachHost(stage, 'copy', deps, async compared => {
      const { name } = compared.host
      record.states.set(name, 'copying')
      const failure = await copyHost(compared, deps)
      record.states.set(name, failure === undefined ? 'copied' : 'copy-failed')
      return failure
    })
  } finally {
    reminder.cancel()
  }
}

/** Earlier stages take minutes, in which an operator may edit a file. `-overwrite` covers only what was listed. */
async function hasNewDrift(stage: readonly ComparedHost[], { cluster, record, reporter }: StageDeps): Promise<boolean> {
  const drifts = await mapConcurrently(stage, parallelCopies, async ({ host, disk: surveyed, named }) => {
    const disk = cluster && surveyed && (await readDisk(cluster, host.name))
    const isEdited = disk instanceof Disk && surveyed?.equals(disk) === false
    return { name: host.name, drift: isEdited ? disk.drift(named ?? noFiles, host.files) : [] }
  })
  const drifted = drifts.filter(({ drift }) => drift.length > 0)
  for (const { name, drift } of drifted) record.drift.set(name, drift)
  if (drifted.length > 0) reporter.drift(drifted, false)
  return drifted.length > 0
}

/** After a failure, the running actions end, and no other starts. */
async function forEachHost(
  hosts: readonly ComparedHost[],
  action: 'copy' | 'restart',
  { record, reporter, signal }: StageDeps,
  act: (host: ComparedHost) => Promise<Failure | undefined>,
): Promise<'failed' | undefined> {
  const errors: unknown[] = []
  let hasFailed = false
  await mapConcurrently(hosts, parallelCopies, async compared => {
    if (hasFailed || errors.length > 0 || signal.aborted) return
    try {
      const failure = await act(compared)
      hasFailed ||= failure !== undefined
      if (failure !== undefined) record.failures.set(compared.host.name, failure)
      reporter.acted(compared.host.name, action, failure)
    } catch (error) {
      errors.push(error)
    }
  })
  signal.throwIfAborted()
  if (errors.length > 0) throw errors[0]
  return hasFailed ? 'failed' : undefined
}

/**
 * Waits until the hosts have passed, and restarts those that need it if the request allows that.
 * @param restarted the hosts that were restarted for this commit. They get no second restart.
 */
export async function verifyStage(
  stage: readonly ComparedHost[],
  deps: VerifyDeps,
  restarted: readonly string[] = [],
): Promise<readonly Passed[] | Stop> {
  const { cluster, commit, request, record, reporter } = deps
  const toRestart = (portion: Portion) => awaitingRestart(portion).filter(host => !restarted.includes(host))
  // A host that fails for another reason must stop the stage before any restart.
  const isFinal = (portion: Portion): boolean => blamedHosts(portion).every(host => toRestart(portion).includes(host))
  const passed: Passed[] = []
  const waiting: string[] = []
  const names = stage.map(({ host }) => host.name)
  for await (const portion of cluster.gate(names, commit, { waitMs: request.waitMs, isFinal })) {
    const { status } = portion
    if (status.State === 'ok') {
      const hosts = stage.map(({ host }) => host).filter(({ name }) => portion.hosts.includes(name))
      passed.push(...hosts.map(host => ({ host, unverified: unverifiedOn(host.name, status) })))
      pass(portion, deps)
    } else if (isFinal(portion)) {
      waiting.push(...toRestart(portion))
      if (!request.restarts) reporter.needsRestart(status.Unmet.filter(({ Code }) => Code === 'restart'))
    } else return fail(portion, deps)
  }
  if (waiting.length === 0) return passed
  for (const host of waiting) record.states.set(host, 'needs-restart')
  if (!request.restarts) return 'needs-restart'
  const restarting = stage.filter(({ host }) => waiting.includes(host.name))
  const verdict =
    (await lossByRestart(restarting, deps))
    ?? (await restartAll(restarting, deps))
    ?? (await verifyStage(stage, deps, [...restarted, ...waiting]))
  return typeof verdict === 'string' ? verdict : ((await stillReachable(restarting, deps)) ?? verdict)
}

/** A restart also applies what has changed outside the repository, so the agents tell what they would run. */
async function lossByRestart(hosts: readonly ComparedHost[], deps: VerifyDeps): Promise<Stop | undefined> {
  const { cluster, request, record, reporter } = deps
  const restarting = await mapConcurrently(hosts, parallelCopies, async ({ host, disk: surveyed }) => {
    const disk = surveyed && (await readDisk(cluster, host.name))
    const { Running = {}, AfterRestart = {} } = disk instanceof Disk ? disk.manifest.DNS : {}
    return { ...host, lostSettings: lostSettings(Running, AfterRestart) }
  })
  record.losses = checkRestart({ hosts: record.hosts, allowedRemovals: request.allowedRemovals }, restarting)
  if (record.losses.length === 0) return undefined
  reporter.losses(record.losses)
  return 'would-lose-names'
}

/** An agent that advertises a wrong address still reports, but neither the servers nor any client can reach it. */
async function stillReachable(hosts: readonly ComparedHost[], deps: VerifyDeps): Promise<'failed' | undefined> {
  const { cluster, record, reporter } = deps
  const reached = await mapConcurrently(hosts, parallelCopies, async ({ host: { name }, disk: surveyed }) => {
    const disk = surveyed && (await readDisk(cluster, name))
    if (disk === undefined || disk instanceof Disk || disk.cause !== 'failed') return true
    record.states.set(name, 'failed')
    reporter.object({
      severity: 'error',
      message: `${name}: since its restart, ${disk.reason}`,
      hint: `compare its address in "muster members" with that of the machine; a fix needs -overwrite=${name}`,
    })
    return false
  })
  return reached.every(Boolean) ? undefined : 'failed'
}

function pass({ hosts, status }: Portion, { record, reporter }: StageDeps): void {
  const isNew = (host: string): boolean => record.states.get(host) !== 'verified'
  reporter.verified(hosts.filter(isNew), record.addUnverified(status.Unverified))
  for (const host of hosts) record.states.set(host, 'verified')
}

function fail(portion: Portion, { record, reporter }: StageDeps): 'failed' {
  for (const host of blamedHosts(portion)) record.states.set(host, 'failed')
  reporter.failed(portion)
  return 'failed'
}

/** Starts the agents that are down, since the commit may be what lets them run. Resolves with undefined on success. */
export function startAbsent(stage: readonly ComparedHost[], deps: VerifyDeps): Promise<'failed' | undefined> {
  const absent = stage.filter(({ host }) => deps.request.restarts && host.absence !== undefined)
  return restart(absent, deps)
}

/** Each server must pass before the next one restarts. */
async function restartAll(hosts: readonly ComparedHost[], deps: VerifyDeps): Promise<Stop | undefined> {
  for (const server of hosts.filter(({ host }) => host.isServer)) {
    await untilFailureIsTolerated(server.host.name, deps)
    const verdict = (await restart([server], deps)) ?? (await verifyStage([server], deps, [server.host.name]))
    if (typeof verdict === 'string') return verdict
  }
  return restart(
    hosts.filter(({ host }) => !host.isServer),
    deps,
  )
}

async function restart(hosts: readonly ComparedHost[], deps: VerifyDeps): Promise<'failed' | undefined> {
  if (hosts.length === 0) return undefined
  // The restarted agent may be the one that renews the lock, so the lock is confirmed only before.
  await deps.lock.whileConfirmed(() => Promise.resolve())
  return forEachHost(hosts, 'restart', deps, async compared => {
    const failure = await restartHost(compared, deps)
    if (failure === undefined) deps.record.states.set(compared.host.name, 'copied')
    return failure
  })
}

/** One or two servers never tolerate a failure, so it is enough that they are healthy. */
async function untilFailureIsTolerated(
  host: string,
  { cluster, request, reporter, signal }: VerifyDeps,
): Promise<void> {
  const deadline = commandClock.monotonic() + request.waitMs
  for (let isAnnounced = false; ; isAnnounced = true) {
    const { Total, Healthy, FailureTolerance } = await cluster.servers()
    if (FailureTolerance > 0 || (Total <= 2 && Healthy === Total)) return
    const reason = `only ${Healthy} of ${Total} servers are healthy`
    if (commandClock.monotonic() >= deadline)
      throw new MusterError('DEPLOY_NO_TOLERANCE', `${host} was not restarted, because ${reason}`, {
        hint: 'repair the servers that "muster status" lists, and run the command again',
      })
    if (!isAnnounced) reporter.note(`Waiting: ${host} cannot restart while ${reason}`)
    await pause(commandClock, serverPollMs, signal)
  }
}

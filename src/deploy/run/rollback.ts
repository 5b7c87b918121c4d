// Works out how to undo a deployment that has stopped halfway.
import { grouped } from '../../lib/data/grouped.js'
import { MusterError } from '../../lib/errors.js'
import { Checkout } from '../checkout/checkout.js'
import type { Access } from '../copy/index.js'
import { withCommit, type OpenCommit } from '../git/commit.js'
import { checkStage } from '../plan/losses.js'
import { servicesAtRisk } from '../plan/lost-names.js'
import { planDeployment } from '../plan/plan-deployment.js'
import { hostsMatching } from '../plan/selection.js'
import { idOf, type Host, type HostStatus } from '../plan/types.js'
import { accessOf } from './access.js'
import { compareHosts } from './compare-hosts.js'
import type { DeployDeps } from './ports.js'
import { isTouched, type DeploymentRecord } from './record.js'
import { surveyFleet } from './survey.js'

/** The commit to deploy, and the flags that it needs beyond those of the request. */
export interface Rollback {
  readonly commit: string
  readonly skip: readonly string[]
  readonly first: readonly string[]
  /** The hosts that the servers can no longer ask for their files. */
  readonly overwrite: readonly string[]
  readonly allowedRemovals: readonly string[]
  /** How that commit would reach the machines; undefined if it could not be read. */
  readonly access: Access | undefined
}

/** Returns the most common base other than the deployed commit, unless a deployment of that base has failed. */
export function rollbackBase(
  hosts: readonly Pick<Host, 'base' | 'trouble' | 'isUnapplied'>[],
  commit: string,
): string | undefined {
  const mostCommon = (some: typeof hosts): string | undefined =>
    [
      ...grouped(
        some.flatMap(({ base }) => idOf(base) ?? []),
        id => id,
      ),
    ].sort(([, a], [, b]) => b.length - a.length)[0]?.[0]
  // Such a run is a rollback itself, and the later commits are what it undoes.
  const isRestoring = mostCommon(hosts) === commit
  const candidates = hosts.filter(
    ({ base }) => typeof base === 'object' && base.id !== commit && (base.isContained || !isRestoring),
  )
  return (
    mostCommon(candidates.filter(({ trouble }) => trouble === undefined))
    ?? mostCommon(candidates.filter(({ trouble, isUnapplied }) => trouble !== 'failed' || isUnapplied))
  )
}

/** Resolves with undefined if there is no commit to go back to. If the signal aborts, some flags may be missing. */
export async function planRollback(deps: DeployDeps, record: DeploymentRecord): Promise<Rollback | undefined> {
  const { request, signal } = deps
  const commit = rollbackBase(record.hosts, record.commit)
  if (commit === undefined) return undefined
  try {
    return await withCommit({ ...request, name: commit }, signal, open => withNeededFlags(open, deps, record))
  } catch (error) {
    if (!signal.aborted && !(error instanceof MusterError)) throw error
    // The commit may have stopped the cluster. A rollback then reaches only the hosts of -first.
    const first = signal.aborted ? [] : [...record.states.keys()].filter(host => isTouched(record.states.get(host)))
    return { commit, skip: request.skip, first, overwrite: [], allowedRemovals: [], access: undefined }
  }
}

/** Plans the rollback, to find out what would stop it. */
async function withNeededFlags(commit: OpenCommit, deps: DeployDeps, record: DeploymentRecord): Promise<Rollback> {
  const { request, directory, signal } = deps
  const access = accessOf(request.access, commit.layout.file)
  const stateOf = (name: string) => record.states.get(name)
  const cluster = deps.cluster({ signal, patienceMs: 0 })
  // A host that has just received the commit may not report it yet.
  const expected = (name: string, status: HostStatus): HostStatus => {
    const hasCommit = isTouched(stateOf(name)) && stateOf(name) !== 'copying' && stateOf(name) !== 'copy-failed'
    if (hasCommit) return { ...status, revision: record.commit }
    // It may soon stop reporting, and then no longer shows that the rollback undoes an unfinished deployment.
    return record.failures.get(name)?.cause === 'unreachable' ? { ...status, revision: '' } : status
  }
  // Without -first, a host whose agent the commit has stopped would drop out of the fleet.
  const first = record.hostsIn('failed').filter(() => commit.layout.file !== undefined)
  const patterns = { first, skip: [], overwrite: [] }
  const survey = await surveyFleet(cluster, {
    commit,
    access: record.access ?? access,
    patterns,
    report: () => undefined,
    expected,
  })
  const checkout = new Checkout({
    directory,
    target: record.access?.target ?? access.target,
    options: request.loadOptions,
    signal,
  })
  const hosts = (await compareHosts(commit, survey, checkout)).map(({ host }) => host)
  const names = survey.selection.hosts
  const skip = request.skip.filter(pattern => hostsMatching(names, pattern).length > 0)
  const skippedBefore = skip.flatMap(pattern => hostsMatching(names, pattern))
  /** The rollback would fail at such a host, or stop for its drift, and has nothing to undo there. */
  const isOutOfReach = ({ name, absence, isUnapplied, revision, drift }: Host): boolean => {
    if (!isTouched(stateOf(name))) return absence !== undefined || drift.length > 0
    return stateOf(name) === 'copy-failed' && (absence !== undefined || (!isUnapplied && revision !== record.commit))
  }
  const others = hosts.filter(({ name }) => !skippedBefore.includes(name))
  const unreachable = others.filter(isOutOfReach).map(({ name }) => name)
  const skips = unreachable.length === others.length ? [] : unreachable
  const skipped = [...skippedBefore, ...skips]
  const deployed = hosts.filter(({ name }) => !skipped.includes(name))
  const down = deployed.filter(({ absence }) => absence !== undefined).map(({ name }) => name)
  const missing = deployed.filter(({ base }) => base === 'missing').map(({ name }) => name)
  const cutOff = deployed.filter(({ name, noManifest }) => stateOf(name) === 'failed' && noManifest?.cause === 'failed')
  const named = { ...commit, name: commit.id }
  const facts = { hosts, first: down, skipped, overwritten: [], allowedRemovals: [], commit: named }
  const live = await cluster.liveServices(servicesAtRisk(hosts))
  const losses = checkStage({ ...facts, live }, { done: [], stages: planDeployment(facts).stages })
  return {
    commit: commit.id,
    skip: [...skip, ...skips],
    first: [...new Set([...losses.flatMap(({ starter }) => starter ?? []), ...down, ...missing])],
    overwrite: cutOff.map(({ name }) => name),
    allowedRemovals: losses.filter(({ isPermanent }) => isPermanent).map(({ name }) => name),
    access,
  }
}

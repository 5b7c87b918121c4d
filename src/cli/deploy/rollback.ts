// Builds the command that undoes a deployment which has stopped halfway.
import { decideDeployment, hostsMatching, servicesAtRisk, type Host, type HostStatus } from '../../deploy/index.js'
import { grouped } from '../../lib/data/grouped.js'
import { MusterError } from '../../lib/errors.js'
import { withoutRequestSecrets } from '../../lib/text/request-secrets.js'
import { shellWord } from '../../lib/text/shell-word.js'
import { clientFlags } from '../api/client-settings.js'
import { Cluster } from './cluster.js'
import { compareHosts, idOf, withCommit, type OpenCommit } from './comparison.js'
import type { Context } from './context.js'
import { allowingFlags } from './loss-lines.js'
import { isTouched, type Progress } from './progress.js'

/** The flags that say how to reach the agent and the machines. A token is a secret, and so is left out. */
const repeatedFlags = [
  ...clientFlags.map(({ name }) => name).filter(name => name !== 'token'),
  'wait',
  'target',
  'user',
  'copy',
]

const flag = (name: string, value: string): string => `-${name}=${shellWord(value)}`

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

/** Returns undefined if there is no commit to go back to. */
export async function rollbackCommand(
  context: Context,
  progress: Progress,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { flags, options } = context
  const base = rollbackBase(progress.hosts, progress.commit)
  if (base === undefined) return undefined
  const needed = await withCommit(base, context, signal, commit =>
    neededFlags(commit, context, progress, signal),
  ).catch((error: unknown) => {
    if (!signal.aborted && !(error instanceof MusterError)) throw error
    const skips = options.skip.map(pattern => flag('skip', pattern))
    if (signal.aborted) return skips
    // The commit may have stopped the cluster. A rollback then reaches only the hosts of -first.
    const touched = [...progress.states].filter(([, state]) => isTouched(state))
    return [...skips, ...touched.map(([host]) => flag('first', host))]
  })
  const repeated = repeatedFlags.flatMap(name =>
    (flags.values.get(name) ?? []).map(value => flag(name, withoutRequestSecrets(value))),
  )
  return ['muster deploy', base, ...needed, ...repeated].join(' ')
}

/** Plans the rollback, to find out what would stop it. */
async function neededFlags(
  commit: OpenCommit,
  context: Context,
  progress: Progress,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { client, io, options } = context
  const { hosts: names } = commit.checkout
  const stateOf = (name: string) => progress.states.get(name)
  const cluster = new Cluster({ client, io, signal, patienceMs: 0 })
  await Promise.all(
    names.filter(name => stateOf(name) === 'copy-failed').map(name => cluster.untilCopyIsReported(name)),
  )
  const survey = await cluster.survey(names, [])
  const patterns = options.skip.filter(pattern => hostsMatching(names, pattern).length > 0)
  const skippedBefore = patterns.flatMap(pattern => hostsMatching(names, pattern))
  /** The rollback would fail at such a host, and has nothing to undo there. */
  const isOutOfReach = ([name, { absence, revision, isUnapplied }]: readonly [string, HostStatus]): boolean => {
    if (!isTouched(stateOf(name))) return absence !== undefined
    if (stateOf(name) !== 'copy-failed') return false
    // Only rsync is known to empty REVISION together with its other changes.
    return absence !== undefined || (options.copy === undefined && !isUnapplied && revision !== progress.commit)
  }
  const others = [...survey.hosts].filter(([name]) => !skippedBefore.includes(name))
  const unreachable = others.filter(isOutOfReach).map(([name]) => name)
  const skips = unreachable.length === others.length ? [] : unreachable
  const skipped = [...skippedBefore, ...skips]
  const down = others
    .filter(([name, { absence }]) => absence !== undefined && !skipped.includes(name))
    .map(([name]) => name)
  const expected = (name: string, status: HostStatus): HostStatus => {
    // It may soon stop reporting, and then no longer shows that the rollback undoes an unfinished deployment.
    if (skips.includes(name)) return { ...status, revision: '' }
    // A host that has just received the commit may not report it yet.
    const hasCommit = ['copied', 'failed', 'verified'].includes(stateOf(name) ?? '')
    return hasCommit ? { ...status, revision: progress.commit } : status
  }
  const statuses = new Map([...survey.hosts].map(([name, status]) => [name, expected(name, status)]))
  const hosts = await compareHosts(commit, statuses, names, () => undefined)
  const live = await cluster.liveServices(servicesAtRisk(hosts))
  const { losses } = decideDeployment({
    hosts,
    live,
    first: down,
    skipped,
    isCommitGiven: true,
    allowedRemovals: [],
    done: [],
  })
  const starters = losses.flatMap(({ starter }) => starter ?? [])
  const missing = hosts
    .filter(({ name, base }) => base === 'missing' && !skipped.includes(name))
    .map(({ name }) => name)
  return [
    ...[...patterns, ...skips].map(name => flag('skip', name)),
    ...[...new Set([...starters, ...down, ...missing])].map(name => flag('first', name)),
    ...allowingFlags(losses.filter(({ isPermanent }) => isPermanent)),
  ]
}

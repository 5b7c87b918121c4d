// The end of the output: which hosts run what, as text and as JSON.
import { hostList, idOf, type DeploymentRecord, type Host, type HostState, type Outcome } from '../../deploy/index.js'
import { grouped } from '../../lib/data/grouped.js'
import { count } from '../../lib/text/count.js'
import { listAtMost } from '../../lib/text/list-at-most.js'
import { printable } from '../../lib/text/printable.js'
import { shortCommit } from '../../model/revision.js'
import { changesOfHosts } from '../config/host-changes.js'
import type { Paint, Style } from '../output/style.js'

export interface Result {
  readonly outcome: Outcome | 'interrupted' | 'error'
  readonly error?: string | undefined
  readonly rollback?: string | undefined
}

const maxNamed = 10
const listingOrder: readonly HostState[] = [
  'failed',
  'needs-restart',
  'copy-failed',
  'copying',
  'copied',
  'verified',
  'pending',
  'skipped',
]

const stateStyles: Readonly<Partial<Record<HostState, Style>>> = {
  'failed': 'red',
  'needs-restart': 'yellow',
  'copy-failed': 'yellow',
  'copying': 'yellow',
  'copied': 'yellow',
  'verified': 'green',
}

const baseOf = ({ base, revision }: Host): string => idOf(base) ?? revision

export function summaryJson(
  { commit, stages, hosts, states, losses, drift, comparisons, restarts, unverified }: DeploymentRecord,
  { outcome, error, rollback }: Result,
) {
  const bases = new Map(hosts.map(host => [host.name, baseOf(host)]))
  return {
    Commit: commit,
    Outcome: outcome,
    ...(error !== undefined && { Error: error }),
    Stages: stages,
    Hosts: [...states].map(([Name, State]) => ({ Name, Base: bases.get(Name) ?? '', State })),
    LostNames: losses.map(({ name, origin, hosts }) => ({
      Name: name,
      Origin: origin,
      Hosts: hosts.map(host => host.name),
    })),
    Drift: [...drift].flatMap(([Host, files]) => files.map(({ path, kind }) => ({ Host, Path: path, Kind: kind }))),
    ...(comparisons.length > 0 && { Plan: changesOfHosts(comparisons), NeedsRestart: [...restarts] }),
    Unverified: unverified,
    Rollback: rollback ?? '',
  }
}

export function passedLine({ commit, states, absent, unverified }: DeploymentRecord, paint: Paint): string {
  const inState = (wanted: HostState) => [...states].filter(([, state]) => state === wanted).map(([name]) => name)
  const skipped = inState('skipped')
  const notes = [
    ...(skipped.length === 0 ? [] : [` Skipped: ${printable(listAtMost(skipped, maxNamed))}.`]),
    ...(absent.length === 0 ? [] : [` Not running: ${printable(listAtMost(absent, maxNamed))}.`]),
    ...(unverified.length === 0 ? [] : [' It may have broken what is listed as unverified.']),
  ]
  const verdict = `Deployed ${shortCommit(commit)} to ${count(inState('verified').length, 'host')}.`
  return `${paint(notes.length === 0 ? 'green' : 'yellow', verdict)}${notes.join('')}\n`
}

/** Says how to go on after a deployment that has stopped halfway. */
export function nextStep({ states, losses, failures }: DeploymentRecord): string {
  const all = [...states.values()]
  if (all.includes('failed') || losses.length > 0) return 'Deploy a fix'
  if (failures.size > 0 && [...failures.values()].every(({ cause }) => cause === 'unreachable'))
    return 'Run the command again, with -skip=NAME if a host stays down'
  if (failures.size > 0) return 'Correct the cause of the failure and run the command again'
  if (all.includes('needs-restart'))
    return 'Run the command again with -restart (with -copy: -restart-command), or once you have restarted those agents'
  return 'Run the command again to go on'
}

/** One line for each group of hosts that are in the same state. */
export function hostLines({ commit, hosts, states }: DeploymentRecord, paint: Paint): string {
  const stateOf = ({ name }: Host): HostState => states.get(name) ?? 'pending'
  const describe = (host: Host): string =>
    paint(stateStyles[stateOf(host)], printable(stateText(stateOf(host), host, shortCommit(commit))))
  const rank = (host: Host): number => listingOrder.indexOf(stateOf(host))
  const sorted = hosts.toSorted((a, b) => rank(a) - rank(b))
  const lines = [...grouped(sorted, describe)].map(([text, same]) => `  ${text}: ${printable(hostList(same))}\n`)
  return `\nHosts\n${lines.join('')}`
}

function stateText(state: HostState, host: Host, commit: string): string {
  const base = idOf(host.base) === undefined ? host.revision || 'no known revision' : shortCommit(baseOf(host))
  switch (state) {
    case 'verified':
      return `${commit}, verified`
    case 'failed':
      return `${commit}, failed`
    case 'needs-restart':
      return `${commit}, needs a restart`
    case 'copied':
      return `${commit}, not verified`
    case 'copying':
    case 'copy-failed':
      return base === commit ? `${base}, not verified` : `${base}, and perhaps some files of ${commit}`
    case 'skipped':
      return `${base}, skipped`
    default:
      return `${base}, unchanged`
  }
}

import { memoize } from '../../lib/data/memoize.js'
import { matchesWildcard } from '../../lib/text/wildcard.js'
import { stageConflicts } from '../stages/conflicts.js'
import type { Stages } from '../stages/stages.js'
import { instanceNames, lower } from './declared-names.js'
import { lostNames, type LostName } from './lost-names.js'
import { objectionsTo, toUnevenData, type Objection } from './objections.js'
import { orderHosts } from './order.js'
import type { Host, HostSelection, LiveServices } from './types.js'

export interface DeploymentFacts extends HostSelection {
  /** All directories in `hosts`, as they were before the first copy. */
  readonly hosts: readonly Host[]
  /** As they are now. */
  readonly live: LiveServices
  readonly isCommitGiven: boolean
  /** The names and patterns of `-allow-removal`. */
  readonly allowedRemovals: readonly string[]
  /** Whether only the hosts of `-first` get the commit, all at once, because the cluster cannot verify anything. */
  readonly isRepair?: boolean
  /** The hosts that have passed their stages. */
  readonly done: readonly string[]
  /** The stages that remain of the previous decision. Undefined plans the remaining hosts again. */
  readonly stages?: Stages | undefined
}

export interface Loss extends LostName {
  /** Whether the whole commit removes the name. Otherwise its other instances are only not healthy yet. */
  readonly isPermanent: boolean
  /** The hosts that lack the commit, and would get an instance with that name. */
  readonly gainers: readonly string[]
  /** The first of those, unless it would take a name away itself if it went first. */
  readonly starter: string | undefined
}

export interface Decision {
  /** Only before the first stage. An error stops the deployment. */
  readonly objections: readonly Objection[]
  /** Those that remain. */
  readonly stages: Stages
  /** The names that the next stage must not take away. Before the first stage, also those of all later stages. */
  readonly losses: readonly Loss[]
}

/** Decides how a deployment goes on. It is called before each stage. */
export function decideDeployment(facts: DeploymentFacts): Decision {
  const { hosts, first, skipped, done, isRepair = false } = facts
  const concerned = isRepair ? hosts.filter(({ name }) => first.includes(name)) : hosts
  const remaining = concerned.filter(({ name }) => !skipped.includes(name) && !done.includes(name))
  const stages = isRepair ? [first] : (facts.stages ?? orderHosts(remaining, first, hosts.length))
  const isAllowed = removalTest(facts)
  const lostBy = (receiving: readonly Host[], countsAdditions: boolean): readonly LostName[] => {
    const unchanged = hosts.filter(host => !receiving.includes(host))
    const others = unchanged.filter(({ name }) => !done.includes(name))
    const rollout = { receiving, others, done: unchanged.filter(({ name }) => done.includes(name)), countsAdditions }
    return lostNames(rollout, facts.live)
  }
  const overall = lostBy(remaining, true)
  const inStage = lostBy(
    remaining.filter(({ name }) => stages[0]?.includes(name)),
    false,
  )
  const canStart = memoize((host: Host) => lostBy([host], false).every(isAllowed))
  const isFirstStage = done.length === 0
  const losses = [
    ...(isFirstStage ? overall : []),
    ...inStage.filter(({ name }) => !isFirstStage || !overall.some(one => one.name === name)),
  ]
    .filter(loss => !isAllowed(loss))
    .map(loss => {
      const isPermanent = overall.some(({ name }) => name === loss.name || name === loss.service)
      const gainers = gainersOf(loss.name, remaining)
      const starter = isPermanent ? undefined : gainers.slice(0, 1).find(canStart)
      return { ...loss, isPermanent, gainers: gainers.map(({ name }) => name), starter: starter?.name }
    })
  if (!isFirstStage) return { objections: [], stages, losses }
  const conflicts = stageConflicts(
    remaining.map(({ changes }) => changes),
    stages,
  )
  const objections = [
    ...objectionsTo(concerned, facts, facts.isCommitGiven),
    ...(isRepair ? [] : [...toUnevenData(hosts), ...conflicts]),
    ...unusedAllowances(facts),
  ]
  return { objections, stages, losses }
}

/** A service covers its tags. */
const covers = (pattern: string, { name, service }: Pick<LostName, 'name' | 'service'>): boolean =>
  [name, service].some(one => one !== undefined && matchesWildcard(lower(pattern), one))

const namesIn = (declared: Host['before']): readonly string[] => [
  ...instanceNames(declared),
  ...(declared?.queries.keys() ?? []),
]

const gainersOf = (name: string, hosts: readonly Host[]): readonly Host[] =>
  hosts.filter(({ before, after }) => instanceNames(after).has(name) && !instanceNames(before).has(name))

/** Every host that takes a name away must allow that, so that the trailers which one host has missed do not count. */
function removalTest({ hosts, allowedRemovals }: DeploymentFacts): (loss: LostName) => boolean {
  const declared = new Set(hosts.flatMap(({ after }) => namesIn(after)))
  const isAllowedOn = ({ base }: Host, loss: LostName): boolean =>
    typeof base === 'object'
    && (base.allowedRemovals.some(pattern => covers(pattern, loss)) || (base.isUnfinished && !declared.has(loss.name)))
  return loss =>
    allowedRemovals.some(pattern => covers(pattern, loss)) || loss.hosts.every(host => isAllowedOn(host, loss))
}

function unusedAllowances({ hosts, allowedRemovals }: DeploymentFacts): readonly Objection[] {
  if (allowedRemovals.length === 0 || hosts.some(({ isBeforeIncomplete }) => isBeforeIncomplete)) return []
  const names = [...new Set(hosts.flatMap(({ before }) => namesIn(before)))]
  return allowedRemovals
    .filter(pattern => !names.some(name => covers(pattern, { name })))
    .map(pattern => ({
      severity: 'warning',
      message: `-allow-removal: no host declares a name that matches ${JSON.stringify(pattern)}`,
      hint: 'write SERVICE, TAG.SERVICE or NAME.query',
    }))
}

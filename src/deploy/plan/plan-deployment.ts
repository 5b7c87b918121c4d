import type { Stages } from '../stages/batches.js'
import { stageConflicts } from '../stages/conflicts.js'
import { unusedAllowances, type NameFacts } from './losses.js'
import { objectionsTo, toUnevenData, type CommitName, type Objection } from './objections.js'
import { orderHosts } from './order.js'
import { passedEarlier } from './proofs.js'
import type { Host, HostSelection, Passed } from './types.js'

export interface PlanFacts extends HostSelection, Omit<NameFacts, 'live'> {
  readonly commit: CommitName
}

export interface Plan {
  /** An error stops the deployment. */
  readonly objections: readonly Objection[]
  /** The hosts whose drift stops it. */
  readonly drifted: readonly Host[]
  readonly stages: Stages
}

/** Decides whether a deployment may start, and in which order. `checkStage` protects the names. */
export function planDeployment(facts: PlanFacts): Plan {
  const { hosts, commit } = facts
  const { stages, changes } = order(facts, [])
  const objections = [
    ...objectionsTo(hosts, facts, commit),
    ...toUnevenData(hosts),
    ...stageConflicts(changes, stages),
    ...unusedAllowances(facts),
  ]
  return { objections, drifted: driftedAmong(hosts, facts), stages }
}

/** Only the hosts of `-first` get the commit, all at once, because the cluster cannot verify anything. */
export function planRepair(facts: PlanFacts): Plan {
  const hosts = facts.hosts.filter(({ name }) => facts.first.includes(name))
  const objections = [...objectionsTo(hosts, facts, facts.commit), ...unusedAllowances(facts)]
  return { objections, drifted: driftedAmong(hosts, facts), stages: [facts.first] }
}

/** Orders the remaining hosts again, after a stage has left something unverified. */
export const remainingStages = (facts: PlanFacts, done: readonly Passed[]): Stages => order(facts, done).stages

function order({ hosts, first, skipped }: PlanFacts, done: readonly Passed[]): ReturnType<typeof orderHosts> {
  const others = hosts.filter(host => !done.some(one => one.host === host))
  const remaining = others.filter(({ name }) => !skipped.includes(name))
  return orderHosts(remaining, { first, fleetSize: hosts.length, passed: [...done, ...passedEarlier(others)] })
}

const driftedAmong = (hosts: readonly Host[], { skipped, overwritten }: HostSelection): readonly Host[] =>
  hosts.filter(({ name, drift }) => drift.length > 0 && !skipped.includes(name) && !overwritten.includes(name))

// Divides the hosts of a deployment into stages.
import { chunks } from '../../lib/data/chunks.js'
import { grouped } from '../../lib/data/grouped.js'
import type { ServiceQuery } from '../../model/queries/query.js'
import type { HostChanges, Stages } from '../stages/batches.js'
import { declaredData } from '../stages/definitions.js'
import { withOneHostAtRisk } from '../stages/one-host-at-risk.js'
import { canaryStages } from '../stages/stages.js'
import { instanceNames, namesOf, type DeclaredNames } from './declared-names.js'
import { withProofs } from './proofs.js'
import type { Host, Passed } from './types.js'

/** A stage may have this many hosts, or this share of the fleet. */
const stageLimit = { hosts: 10, share: 0.25 }

/** The groups that follow the hosts of `-first`, in order. The planner divides each of them. */
const groups = ['data-fix', 'failed', 'incomplete', 'template', 'others'] as const

/**
 * Returns the stages for the hosts that lack the commit. Those that an earlier deployment has left in trouble come
 * before the others, so that a commit that lacks the fix reaches no further machine.
 * @param passed the hosts that have passed with the commit's files, in this run or an earlier one
 */
export function orderHosts(
  remaining: readonly Host[],
  { first, fleetSize, passed }: { first: readonly string[]; fleetSize: number; passed: readonly Passed[] },
): { readonly stages: Stages; readonly changes: readonly HostChanges[] } {
  const hosts = withProofs(remaining, passed)
  const rankOfGroup = (group: (typeof groups)[number]): number => first.length + groups.indexOf(group)
  const ownRank = ({ name, trouble }: Host): number =>
    first.includes(name) ? first.indexOf(name) : rankOfGroup(trouble ?? 'others')
  const servers = hosts.filter(movesWithData)
  const dataRank = Math.min(...servers.map(ownRank), mayFixData(hosts, servers) ? rankOfGroup('data-fix') : Infinity)
  const ranked = grouped(hosts, host => (movesWithData(host) ? dataRank : ownRank(host)))
  const queried = new Set(servers.flatMap(({ before, after }) => namesOfChangedQueries(before, after)))
  const together = new Set(servers.map(({ name }) => name))
  const size = Math.max(stageLimit.hosts, Math.floor(fleetSize * stageLimit.share))
  const groupChanges = [...ranked]
    .sort(([a], [b]) => a - b)
    .map(([, group]) => group.map(host => orderedChanges(host, queried)))
  const stages = withOneHostAtRisk(groupChanges.flatMap(canaryStages), groupChanges.flat())
  return { stages: stages.flatMap(stage => split(stage, size, together)), changes: hosts.map(one => one.changes) }
}

/** A server whose files are unknown may have other data than its base, and then conflicts with the other servers. */
const movesWithData = ({ changes, isServer, isUnapplied }: Host): boolean =>
  changes.changesData || (isServer && isUnapplied)

/**
 * A template that fails because of a key cannot recover before the servers have the fix. They may go first if the
 * commit cannot bring them that failure.
 */
function mayFixData(hosts: readonly Host[], servers: readonly Host[]): boolean {
  const failing = new Set(hosts.flatMap(({ failingReaders }) => failingReaders))
  const mayGetFailure = ({ changes: { edits, readersOfNewKeys = [] } }: Host): boolean =>
    edits.some(name => {
      if (name.startsWith('watch ')) return failing.has('watch')
      const mayWait = failing.has('waiting-template') && !readersOfNewKeys.includes(name)
      return name.startsWith('template ') && (failing.has('template') || mayWait)
    })
  return (
    hosts.some(({ mayFailOnData }) => mayFailOnData)
    && hosts.every(({ trouble, mayFailOnData }) => trouble !== 'failed' || mayFailOnData)
    && !servers.some(mayGetFailure)
  )
}

/**
 * Adds to the order of `plan -stages` that a name is gained before it is lost, if it is that of a tag or if a query
 * selects it.
 * @param queried the names that changed queries have selected so far
 */
function orderedChanges(host: Host, queried: ReadonlySet<string>): HostChanges {
  const { changes, before, after } = host
  const previous = instanceNames(before)
  const current = instanceNames(after)
  const gains = [...current].filter(name => !previous.has(name))
  const losses = [...previous].filter(name => !current.has(name))
  const needs = [
    ...(changes.needs ?? []),
    ...namesOfChangedQueries(after, before),
    ...(losses.some(name => queried.has(name)) ? [declaredData] : []),
  ]
  return { ...changes, gains, losses, needs, changesData: movesWithData(host) }
}

const selectedNames = ({ service, tags }: ServiceQuery): readonly string[] => namesOf(service, tags ?? [])

/** Returns the names that the queries of one side select, and that the same queries on the other side do not. */
const namesOfChangedQueries = (side: DeclaredNames | undefined, other: DeclaredNames | undefined): readonly string[] =>
  [...(side?.queries ?? [])].flatMap(([name, { query }]) => {
    const counterpart = other?.queries.get(name)?.query.service
    const common = counterpart === undefined ? [] : selectedNames(counterpart)
    return selectedNames(query.service).filter(one => !common.includes(one))
  })

/** @param together the hosts that must stay in one stage */
function split(stage: readonly string[], size: number, together: ReadonlySet<string>): Stages {
  if (stage.length <= size) return [stage]
  const servers = stage.filter(host => together.has(host))
  const hosts = [...servers, ...stage.filter(host => !together.has(host))]
  const firstSize = Math.max(size, servers.length)
  return [hosts.slice(0, firstSize), ...chunks(hosts.slice(firstSize), size)]
}

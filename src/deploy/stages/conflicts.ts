import { addTo, grouped } from '../../lib/data/grouped.js'
import { listAtMost } from '../../lib/text/list-at-most.js'
import type { Diagnostic } from '../../config/index.js'
import { unproven, type HostChanges, type Stages } from './batches.js'

/** Maximum hosts or changes in one list of a message. */
const maxNamed = 10

/** Returns a warning for each rule of the order that the stages break. */
export function stageConflicts(hosts: readonly HostChanges[], stages: Stages): readonly Diagnostic[] {
  const positions = new Map(stages.flatMap((stage, i) => stage.map(host => [host, i] as const)))
  const stageOf = (host: string): number => positions.get(host) ?? 0
  const sorted = hosts.toSorted((a, b) => stageOf(a.host) - stageOf(b.host))
  return [...earlyLosses(sorted, stageOf), ...missingCanaries(sorted, stageOf)]
}

type StageOf = (host: string) => number

function earlyLosses(hosts: readonly HostChanges[], stageOf: StageOf): readonly Diagnostic[] {
  const gainersOf = hostsBy(hosts, one => one.gains)
  return [...hostsBy(hosts, one => one.losses)].flatMap(([service, losers]) => {
    const firstLoss = stageOf(losers[0] ?? '')
    const late = (gainersOf.get(service) ?? []).filter(host => stageOf(host) >= firstLoss)
    if (late.length === 0) return []
    const lastGain = stageOf(late.at(-1) ?? '')
    const early = losers.filter(host => stageOf(host) <= lastGain)
    return conflict(
      `service ${service} may be removed from ${listed(early)} before it is added to ${listed(late)}`,
      'add the service in one commit, and remove it in the next',
    )
  })
}

function missingCanaries(hosts: readonly HostChanges[], stageOf: StageOf): readonly Diagnostic[] {
  const changes = [
    ...hostsBy(hosts, one => unproven(one, [...one.edits, ...one.removals])),
    ...hostsBy(hosts, one => unproven(one, one.edits)),
  ]
  const shared = changes.flatMap(([name, all]) => {
    const first = all.filter(host => stageOf(host) === stageOf(all[0] ?? ''))
    return first.length > 1 ? [[name, listed(first)] as const] : []
  })
  return [...grouped(new Map(shared), ([, first]) => first)].map(([first, rows]) =>
    conflict(
      `${first} share a stage because their declared data changes, so no single host is the first to get the change of ${listed(rows.map(([name]) => name))}`,
      'change the declared data in a separate commit',
    ),
  )
}

function hostsBy(hosts: readonly HostChanges[], namesOf: (one: HostChanges) => readonly string[]) {
  const byName = new Map<string, string[]>()
  for (const one of hosts) for (const name of namesOf(one)) addTo(byName, name, one.host)
  return byName
}

const listed = (names: readonly string[]): string => listAtMost(names, maxNamed)

const conflict = (message: string, hint: string): Diagnostic => ({
  severity: 'warning',
  code: 'stage-conflict',
  message,
  hint,
})

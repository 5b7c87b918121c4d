import { addTo } from '../../lib/data/grouped.js'
import { compareText } from '../../lib/text/text-order.js'
import { orderedBatches, type Batch, type HostChanges, type Stages } from './batches.js'
import { withOneHostAtRisk } from './one-host-at-risk.js'

/** Divides hosts into the stages of a deployment. */
export const deploymentStages = (hosts: readonly HostChanges[]): Stages => withOneHostAtRisk(canaryStages(hosts), hosts)

/**
 * Orders hosts by the names of their changes. The first batch that has a change is its canary, and the other batches
 * with that change come in later stages. A canary goes as early as it can, and so does a batch that gains a service
 * which a later one loses. All other hosts share the last stage.
 */
export function canaryStages(hosts: readonly HostChanges[]): Stages {
  const order = orderedBatches(hosts)
  const lastLoser = new Map(order.flatMap((batch, i) => batch.losses.map(service => [service, i] as const)))
  const lastWithChange = new Map(order.flatMap((batch, i) => changesOf(batch).map(change => [change, i] as const)))
  const stageOfCanary = new Map<string, number>()
  const gainStages = new Map<string, number>()
  const early = new Map<number, Batch[]>()
  const last: Batch[] = []
  for (const [i, batch] of order.entries()) {
    const changes = changesOf(batch)
    const firstHere = changes.filter(change => !stageOfCanary.has(change))
    const isAwaited =
      batch.gains.some(service => (lastLoser.get(service) ?? i) > i)
      || firstHere.some(change => lastWithChange.get(change) !== i)
    // Declared data goes early only if it must, or if nothing else has changed.
    const isCanary = batch.changesData ? early.size === 0 : firstHere.length > 0
    if (!isAwaited && !isCanary) {
      last.push(batch)
      continue
    }
    const stage = batch.changesData
      ? early.size
      : Math.max(stageAfter(changes, stageOfCanary), stageAfter(batch.losses, gainStages))
    addTo(early, stage, batch)
    for (const change of firstHere) stageOfCanary.set(change, stage)
    for (const service of batch.gains) gainStages.set(service, Math.max(stage, gainStages.get(service) ?? 0))
  }
  return [...early.values(), last]
    .map(batches => batches.flatMap(batch => batch.hosts).sort(compareText))
    .filter(stage => stage.length > 0)
}

/** A host that removes something does not test its new version, so that version counts as a second change. */
const changesOf = ({ edits, removals }: Batch): readonly string[] => [
  ...[...edits, ...removals].map(name => `any ${name}`),
  ...edits.map(name => `new ${name}`),
]

const stageAfter = (names: readonly string[], stages: ReadonlyMap<string, number>): number =>
  names.reduce((stage, name) => Math.max(stage, (stages.get(name) ?? -1) + 1), 0)

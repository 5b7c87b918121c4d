import type { Changes } from '../changes.js'
import { endOf, isRecent, type DeploymentEvent, type Moment } from '../deployment.js'
import type { Choices } from '../versions.js'
import type { RemovalDecision } from './decide-removals.js'

export interface Waiting {
  /** The files whose deletion, or whose removal of an entry or a setting, is delayed. */
  readonly paths: readonly string[]
  /** Those of them that are HCL files and may be incomplete. Their newest content is not stored yet. */
  readonly unsettled: ReadonlySet<string>
  /** When the first delay ends, in monotonic ms. */
  readonly wakeAt: number | undefined
}

export function waitingFiles(
  { entries, deletions, deployment }: RemovalDecision,
  { settling }: Changes,
  choices: Choices,
  moment: Moment,
): Waiting {
  const delays: { readonly path: string; readonly endsAt: number }[] = []
  const untilDeployed = (path: string, event: DeploymentEvent): void => {
    if (isRecent(event, moment)) delays.push({ path, endsAt: endOf(event, deployment) })
  }
  const untilSettled = (path: string): void => {
    const endsAt = settling.get(path)?.endsAt
    if (endsAt !== undefined) delays.push({ path, endsAt })
  }
  for (const [path, event] of deletions) untilDeployed(path, event)
  for (const { file, candidate } of settling.size === 0 ? [] : choices.items)
    if (candidate.content !== settling.get(file.path)?.content) untilSettled(file.path)
  for (const { state, declared, event } of entries.removals) {
    if (state === 'delayed') untilDeployed(declared.origin.file, event)
    if (state === 'settling') untilSettled(declared.origin.file)
  }
  const paths = [...new Set(delays.map(({ path }) => path))]
  const wakeAt = delays.reduce((first, { endsAt }) => Math.min(first, endsAt), Infinity)
  return {
    paths,
    unsettled: new Set(paths.filter(path => settling.has(path))),
    wakeAt: delays.length === 0 ? undefined : wakeAt,
  }
}

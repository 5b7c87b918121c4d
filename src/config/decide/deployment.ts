/** A deployment ends when no file has changed for this long, in ms. */
const pauseMs = 3000
/** An event waits at most this long for its deployment to end, since files may never stop changing. */
const maxWaitMs = 30_000

/** Changes to config files that belong together. Tools apply them file by file, and in any order. */
export interface Deployment {
  readonly number: number
  /** In monotonic ms. Later changes postpone it. */
  readonly endsAt: number
  /** The files whose next change does not prolong it. */
  readonly changed: ReadonlySet<string>
}

/** Something that happened during a deployment, such as the deletion of a file. */
export interface DeploymentEvent {
  readonly deployment: number
  /** In monotonic ms. */
  readonly at: number
}

export const noDeployment: Deployment = { number: 0, endsAt: -Infinity, changed: new Set() }

export const pastEvent: DeploymentEvent = { deployment: 0, at: -Infinity }

/** When a load happens. */
export interface Moment {
  /** In monotonic ms. */
  readonly now: number
  /** Whether the files may still be changing. A start and a requested reload end all delays. */
  readonly mayDelay: boolean
  /** The one in progress, or the one that a change would start. */
  readonly deployment: Deployment
}

export const momentAt = (now: number, mayDelay: boolean, last: Deployment): Moment => ({
  now,
  mayDelay,
  deployment: now < last.endsAt ? last : { ...noDeployment, number: last.number + 1 },
})

export const eventAt = ({ now, deployment }: Moment): DeploymentEvent => ({ deployment: deployment.number, at: now })

/** Whether an event belongs to the deployment in progress. */
export const isRecent = (event: DeploymentEvent, { now, deployment }: Moment): boolean =>
  event.deployment === deployment.number && now < event.at + maxWaitMs

/** Returns when a recent event stops being recent, unless the deployment is prolonged. */
export const endOf = (event: DeploymentEvent, { endsAt }: Deployment): number => Math.min(endsAt, event.at + maxWaitMs)

interface Activity {
  readonly saved: readonly string[]
  readonly deleted: readonly string[]
  /** Whether an entry was removed or released, or a file became invalid or blank. */
  readonly hasNewEvents: boolean
}

/**
 * Returns the deployment after a load. Only the first change of each file prolongs it. Otherwise, a file that a program
 * rewrites every second would prevent the deployment from ending.
 */
export function nextDeployment({ now, mayDelay, deployment }: Moment, activity: Activity): Deployment {
  const { saved, deleted, hasNewEvents } = activity
  const { number } = deployment
  if (!mayDelay) return { ...noDeployment, number }
  if (!hasNewEvents && deleted.length === 0 && saved.every(path => deployment.changed.has(path))) return deployment
  const changed = new Set([...deployment.changed, ...saved])
  for (const path of deleted) changed.delete(path)
  return { number, endsAt: now + pauseMs, changed }
}

/** A deployment ends when no file has changed for this long, in ms. */
const pauseMs = 3000
/** An event waits at most this long for its deployment to end, since files may never stop changing. */
const maxWaitMs = 30_000

/** Something that happened during a deployment, such as the deletion of a file. */
export interface DeploymentEvent {
  /** When it no longer belongs to a deployment in progress, in monotonic ms. Later changes postpone this. */
  readonly endsAt: number
}

export const pastEvent: DeploymentEvent = { endsAt: -Infinity }

/** Groups the changes to config files into deployments, which tools apply file by file and in any order. */
export class Deployments {
  #current = { endsAt: -Infinity, changed: new Set<string>() }

  /** Prolongs the deployment in progress, or starts one. */
  record(now: number): DeploymentEvent {
    if (now >= this.#current.endsAt) this.#current = { endsAt: now, changed: new Set() }
    const deployment = this.#current
    deployment.endsAt = now + pauseMs
    return {
      get endsAt() {
        return Math.min(deployment.endsAt, now + maxWaitMs)
      },
    }
  }

  /**
   * Only the first change of each file prolongs a deployment. Otherwise, a file that a program rewrites every second
   * would prevent the deployment from ending.
   */
  recordChange(path: string, now: number): void {
    if (now < this.#current.endsAt && this.#current.changed.has(path)) return
    this.record(now)
    this.#current.changed.add(path)
  }

  recordDeletion(path: string, now: number): DeploymentEvent {
    this.#current.changed.delete(path)
    return this.record(now)
  }

  /** Ends the deployment in progress, as a requested reload does. */
  end(): void {
    this.#current.endsAt = -Infinity
  }
}

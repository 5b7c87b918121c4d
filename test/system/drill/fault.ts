import type { Deployment } from './deployment.js'
import type { FaultImpact } from './expectations.js'

/** The agents that a fault can target in this round. */
export interface Targets {
  readonly leader: string
  readonly follower: string
  readonly client: string
}

export type TargetSelector = (targets: Targets) => readonly string[]

/** Ends a fault. The drill repairs the network itself. */
type Repair = () => Promise<unknown>

export interface Fault {
  readonly name: string
  readonly impact: (targets: Targets) => FaultImpact
  /** Runs before the fault's time starts. */
  readonly prepare?: (deployment: Deployment, targets: Targets) => Promise<void>
  /** Injects the part of the fault that the drill does not apply itself. The drill applies cuts and packet loss. */
  readonly inject?: (deployment: Deployment, targets: Targets) => Promise<Repair>
  /** How long it lasts, unless the default applies. */
  readonly seconds?: number
}

import type { Addressed } from '../../model/catalog/served-addresses.js'
import type { CheckKindOptions } from './all.js'

/** A check that does not run: its source declares the result, and declares it again when it changes. */
export interface ContainerHealth {
  readonly type: 'container'
  readonly status: CheckDefinition['status']
  readonly output: string
}

/** What decides where DNS sends the clients of a service. */
export interface ServiceEndpoint extends Addressed {
  readonly port: number
}

/** A check ready to run, with defaults applied, durations parsed and IDs assigned. */
export interface CheckDefinition {
  readonly id: string
  readonly name: string
  readonly notes: string
  /** '' for a node check. */
  readonly serviceId: string
  readonly token: string
  readonly status: 'passing' | 'warning' | 'critical'
  /** Durations are in milliseconds. */
  readonly kind: CheckKindOptions | ContainerHealth
  readonly successBeforePassing: number
  readonly failuresBeforeWarning: number
  readonly failuresBeforeCritical: number
  readonly outputMaxSize: number
  /** In milliseconds; undefined means never. */
  readonly deregisterCriticalServiceAfter?: number
  /** Set for a check that does not decide about traffic. */
  readonly advisory?: true
  /** Set if `kind` has the address and port of the service in place of the relative target in `written`. */
  readonly followsService?: true
  /** Set while the removal of a relative check waits: where its service was, which it goes on testing. */
  readonly previousEndpoint?: ServiceEndpoint
  /** The ID of the container that declares the check. Such a check runs with lower limits. */
  readonly container?: string
  /** The definition as written, with CamelCase keys and Go duration strings, for API responses. */
  readonly written: Readonly<Record<string, unknown>>
}

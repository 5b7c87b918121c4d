import type { Runs } from './run-record.js'

/**
 * Something whose results show whether a deployment works: a check, the check of a tag, the handler of a watch, or a
 * template's queries of other datacenters.
 */
export interface ObservedCheck {
  /** Stays the same across restarts, and if the check is only renumbered. It contains no secret. */
  readonly key: string
  /** The checks of a group, such as those of one service, are listed together. */
  readonly group: string
  /** Changes with an edit, unless the key does. */
  readonly version?: string
  /** `polled` includes aliases. No commit declares a check of the kind `container`. */
  readonly kind: 'polled' | 'ttl' | 'tag' | 'watch' | 'template' | 'container'
  /** The check's ID, the tag, or the position of the watch or template. */
  readonly id: string
  /** The name of its service; '' for none. */
  readonly service: string
  /** Set for a check of an external node. */
  readonly node?: string
  readonly runs: Runs
  readonly isCritical: boolean
  readonly isInMaintenance: boolean
  /** Whether a report to `service:ID` reaches this TTL check. A second TTL check ends that. */
  readonly hasShortId?: boolean
  /** Set for a check that a file declares, but that a deregistration or an override has stopped. */
  readonly isStopped?: true
}

/** A local instance of a service. */
export interface ObservedInstance {
  /** As in its checks. */
  readonly group: string
  readonly service: string
  /** Whether its own checks let DNS list it. Maintenance mode and the checks of the node do not count. */
  readonly isUp: boolean
}

/** Some checks in their current state. */
export interface CheckListing {
  readonly checks: readonly ObservedCheck[]
  /** The groups that `checks` lists completely. */
  readonly groups: readonly string[] | 'all'
}

/** The checks that may have changed since the previous observation. */
export interface Observation {
  readonly checks: readonly ObservedCheck[]
  /** The keys of the checks that no longer exist. `others` stands for all that are not in `checks`. */
  readonly removed: readonly string[] | 'others'
}

/** The group of the checks of a local service, or of the node for ''. */
export const serviceGroup = (serviceId: string): string => `service ${serviceId}`
export const watchGroup = 'watches'
export const templateGroup = 'templates'
export const externalGroup = 'external nodes'

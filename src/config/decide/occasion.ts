/**
 * Why a load happens. At a `start` and a requested `reload` the files count as complete, so nothing is delayed.
 * `known-services` means that a service without a file has appeared or disappeared.
 */
export type Cause = 'start' | 'reload' | 'file-event' | 'timer' | 'known-services'

export interface Occasion {
  readonly cause: Cause
  /** In monotonic ms. */
  readonly now: number
  /** The IDs of the services that exist without a file. Most loads do not need them. */
  readonly knownServices: () => ReadonlySet<string>
}

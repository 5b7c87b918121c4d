import type { Diagnostic, NeedsRestart } from '../../../config/index.js'

/**
 * Adds the time, in Unix milliseconds, since which every load has reported the item. Never earlier than the agent's
 * start.
 */
export type WithFirstSeen<Item> = Item & { readonly since?: number }

/** Identifies a diagnostic regardless of its line and column. */
export const diagnosticIdentity = ({ at, code, key, message }: Diagnostic): string =>
  JSON.stringify([at?.file, code, key, message.replace(/:\d+:\d+/g, '')])

/** Identifies a setting that needs a restart, regardless of its position. */
export const pendingRestartIdentity = ({ key, written }: NeedsRestart): string => `${key} ${JSON.stringify(written)}`

/** Tracks when recurring items were first seen. */
export class FirstSeenTracker<Item extends object> {
  readonly #identityOf: (found: Item) => string
  #since: ReadonlyMap<string, number> = new Map()

  constructor(identityOf: (found: Item) => string) {
    this.#identityOf = identityOf
  }

  /** Records the items seen at time `at`, and returns each with the time since which it has been seen continuously. */
  track(found: readonly Item[], at: number): readonly WithFirstSeen<Item>[] {
    const before = this.#since
    const tracked = found.map(one => ({ ...one, since: before.get(this.#identityOf(one)) ?? at }))
    this.#since = new Map(tracked.map(one => [this.#identityOf(one), one.since]))
    return tracked
  }
}

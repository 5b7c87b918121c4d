import type { LastGoodStore } from '../../config/index.js'
import { fieldsOf, tryParseJson } from '../../lib/data/plain-data.js'
import type { ObservedCheck } from '../../model/observed-check.js'

/**
 * Why a check is suspect. `renamed` is a TTL check that has taken the place of one with another ID. `passed` and
 * `warned` are the results of a check when a revision arrived.
 */
const reasons = ['added', 'edited', 'renamed', 'passed', 'warned'] as const

export interface Suspicion {
  readonly reason: (typeof reasons)[number]
  /** Only a run that began at this monotonic time or later can end it. */
  readonly since: number
}

interface Entry {
  readonly version: string
  /** Set for a TTL check: its node and the name of its service. */
  readonly ttlOwner: string | undefined
  readonly suspicion: Suspicion | undefined
  /** Monotonic; -Infinity if the check has never passed, or has failed since before the start. */
  readonly failingSince: number | undefined
  readonly warningSince?: number | undefined
}

/**
 * Decides which checks a deployment is to blame for. A check is suspect once it is added or edited, or when a revision
 * arrives while it passes. It stays suspect until it next succeeds, also across restarts.
 */
export class Suspects {
  readonly #store: LastGoodStore
  readonly #entries: Map<string, Entry>
  #observedAt = -Infinity

  constructor(store: LastGoodStore) {
    this.#store = store
    this.#entries = new Map(store.all().map(({ path, text }) => [path, decode(text)]))
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0
  }

  get hasAny(): boolean {
    return [...this.#entries.values()].some(({ suspicion }) => suspicion !== undefined)
  }

  of(key: string): Suspicion | undefined {
    return this.#entries.get(key)?.suspicion
  }

  /** Whether a check that used to pass has begun to fail or warn after a monotonic time. */
  hasFailureAfter(at: number): boolean {
    return [...this.#entries.values()].some(
      ({ failingSince, warningSince }) => (failingSince ?? warningSince ?? -Infinity) > at,
    )
  }

  /**
   * Takes note of all current checks and their runs. Returns whether a suspicion has ended.
   * @param areKnown whether a check without an entry is known to be old
   */
  observe(checks: readonly ObservedCheck[], now: number, areKnown = false): boolean {
    const lostTtls = this.#forgetRemoved(checks)
    let hasCleared = false
    for (const check of checks) {
      const before = this.#entries.get(check.key)
      const defined = this.#withDefinition(before, check, areKnown)
      const entry = withRuns(withRename(defined, lostTtls), check)
      hasCleared ||= defined.suspicion !== undefined && entry.suspicion === undefined
      if (entry !== before) this.#set(check.key, entry)
    }
    this.#observedAt = now
    return hasCleared
  }

  /**
   * Makes the polled checks suspect that passed when a deployment began. Call {@link observe} first. Both times are
   * monotonic.
   */
  blame(checks: readonly ObservedCheck[], startedAt: number, now: number): void {
    for (const { key, kind } of checks) {
      const entry = this.#entries.get(key)
      if (entry === undefined || (kind !== 'polled' && kind !== 'tag')) continue
      const hasPassed = (entry.failingSince ?? Infinity) >= startedAt
      const reason = entry.suspicion?.reason ?? ((entry.warningSince ?? Infinity) >= startedAt ? 'passed' : 'warned')
      if (hasPassed || entry.suspicion !== undefined) this.#set(key, { ...entry, suspicion: { reason, since: now } })
    }
  }

  /** Returns the owners of the TTL checks among the removed ones. */
  #forgetRemoved(checks: readonly ObservedCheck[]): ReadonlySet<string> {
    const current = new Set(checks.map(({ key }) => key))
    const owners = new Set<string>()
    for (const [key, { ttlOwner }] of this.#entries) {
      if (current.has(key)) continue
      if (ttlOwner !== undefined) owners.add(ttlOwner)
      this.#entries.delete(key)
      this.#store.set(key, undefined)
    }
    return owners
  }

  /** A new tag is not suspect, since its check fails on every instance that should not have it. */
  #withDefinition(before: Entry | undefined, check: ObservedCheck, isKnown: boolean): Entry {
    const { version = '', kind, node = '', service } = check
    if (before?.version === version) return before
    const reason = before === undefined ? 'added' : (before.suspicion?.reason ?? 'edited')
    const isSuspect = !isKnown && kind !== 'tag' && kind !== 'container'
    return {
      version,
      ttlOwner: kind === 'ttl' ? JSON.stringify([node, service]) : undefined,
      suspicion: isSuspect ? { reason, since: this.#observedAt } : undefined,
      failingSince: -Infinity,
    }
  }

  #set(key: string, entry: Entry): void {
    this.#entries.set(key, entry)
    this.#store.set(key, encode(entry))
  }
}

function withRename(entry: Entry, lostTtls: ReadonlySet<string>): Entry {
  const { suspicion, ttlOwner } = entry
  const isRenamed = suspicion?.reason === 'added' && ttlOwner !== undefined && lostTtls.has(ttlOwner)
  return isRenamed ? { ...entry, suspicion: { ...suspicion, reason: 'renamed' } } : entry
}

function withRuns(entry: Entry, { runs }: ObservedCheck): Entry {
  if (runs.latestAt === -Infinity) return entry
  const hasSucceededSince = (at: number): boolean => runs.succeededAt > -Infinity && runs.succeededAt >= at
  // A broken script often exits with 1. That warning leaves the instance in DNS, but not in load balancers.
  const hasDegraded = entry.suspicion?.reason === 'passed' && runs.warningSince !== undefined
  const isCleared = entry.suspicion !== undefined && hasSucceededSince(entry.suspicion.since) && !hasDegraded
  // After an edit or a restart, a check has new runs, but the same failure goes on.
  const isSameFailure = entry.failingSince !== undefined && !hasSucceededSince(entry.failingSince)
  const failingSince = runs.failingSince !== undefined && isSameFailure ? entry.failingSince : runs.failingSince
  const warningSince = runs.warningSince === undefined ? undefined : (entry.warningSince ?? runs.warningSince)
  if (!isCleared && failingSince === entry.failingSince && warningSince === entry.warningSince) return entry
  return { ...entry, suspicion: isCleared ? undefined : entry.suspicion, failingSince, warningSince }
}

const encode = ({ version, ttlOwner, suspicion, failingSince, warningSince }: Entry): string =>
  JSON.stringify({
    version,
    ttlOwner,
    reason: suspicion?.reason,
    isFailing: failingSince !== undefined,
    isWarning: warningSince !== undefined,
  })

/** A record that cannot be read makes its check count as edited. */
function decode(text: string): Entry {
  const { version, ttlOwner, reason, isFailing, isWarning } = fieldsOf(tryParseJson(text))
  return {
    version: typeof version === 'string' ? version : 'unreadable',
    ttlOwner: typeof ttlOwner === 'string' ? ttlOwner : undefined,
    suspicion:
      reason === undefined ? undefined : { reason: reasons.find(one => one === reason) ?? 'edited', since: -Infinity },
    failingSince: isFailing === true ? -Infinity : undefined,
    warningSince: isWarning === true ? -Infinity : undefined,
  }
}

// Decides which of the names that a deployment would take away must stop it.
import { memoize } from '../../lib/data/memoize.js'
import { matchesWildcard } from '../../lib/text/wildcard.js'
import { instanceNames, lower } from './declared-names.js'
import { lostNames, settingsLostBy, type LostName } from './lost-names.js'
import type { Objection } from './objections.js'
import type { Host, LiveServices } from './types.js'

export interface NameFacts {
  /** All hosts, as they were before the first copy. */
  readonly hosts: readonly Host[]
  /** As they are now. */
  readonly live: LiveServices
  /** The names and patterns of `-allow-removal`. */
  readonly allowedRemovals: readonly string[]
}

export interface Loss extends LostName {
  /** Whether the whole commit removes the name. Otherwise its other instances are only not healthy yet. */
  readonly isPermanent: boolean
  /** The hosts that lack the commit, and would get an instance with that name. */
  readonly gainers: readonly string[]
  /** The first of those, unless it would take a name away itself if it went first. */
  readonly starter: string | undefined
}

interface Position {
  /** The hosts that have passed their stages. */
  readonly done: readonly string[]
  /** The next stage first. */
  readonly stages: readonly (readonly string[])[]
}

/**
 * Returns the names that the next stage must not take away. Before the first stage, it adds those that the whole commit
 * removes.
 */
export function checkStage(facts: NameFacts, { done, stages }: Position): readonly Loss[] {
  const { hosts, live } = facts
  const named = (names: readonly string[]): readonly Host[] => hosts.filter(({ name }) => names.includes(name))
  const passed = named(done)
  const lostBy = (receiving: readonly Host[], countsAdditions: boolean): readonly LostName[] => {
    const others = hosts.filter(host => !receiving.includes(host) && !passed.includes(host))
    return lostNames({ receiving, others, done: passed, countsAdditions }, live)
  }
  const remaining = named(stages.flat())
  const overall = lostBy(remaining, true)
  const inStage = lostBy(named(stages[0] ?? []), false)
  const lost =
    done.length === 0 ? [...overall, ...inStage.filter(one => !overall.some(({ name }) => name === one.name))] : inStage
  if (lost.length === 0) return []
  const isAllowed = removalTest(facts)
  const canStart = memoize((host: Host) => lostBy([host], false).every(isAllowed))
  return lost
    .filter(loss => !isAllowed(loss))
    .map(loss => {
      const isPermanent = overall.some(({ name }) => name === loss.name || name === loss.service)
      const gainers = gainersOf(loss.name, remaining)
      const starter = isPermanent ? undefined : gainers.slice(0, 1).find(canStart)
      return { ...loss, isPermanent, gainers: gainers.map(({ name }) => name), starter: starter?.name }
    })
}

/** Returns the settings that a restart of these hosts must not take away. */
export function checkRestart(facts: Omit<NameFacts, 'live'>, restarting: readonly Host[]): readonly Loss[] {
  const isAllowed = removalTest(facts)
  return settingsLostBy(restarting)
    .filter(loss => !isAllowed(loss))
    .map(loss => ({ ...loss, isPermanent: true, gainers: [], starter: undefined }))
}

/** A service covers its tags. A pattern for many services, such as `*`, must not cover a setting by accident. */
const covers = (pattern: string, { name, service }: Pick<LostName, 'name' | 'service'>): boolean =>
  pattern.includes('=') === name.includes('=')
  && [name, service].some(one => one !== undefined && matchesWildcard(lower(pattern), one))

const namesIn = (declared: Host['before']): readonly string[] => [
  ...instanceNames(declared),
  ...(declared?.queries.keys() ?? []),
]

const gainersOf = (name: string, hosts: readonly Host[]): readonly Host[] =>
  hosts.filter(({ before, after }) => instanceNames(after).has(name) && !instanceNames(before).has(name))

/** Every host that takes a name away must allow that, so that the trailers which one host has missed do not count. */
function removalTest({ hosts, allowedRemovals }: Omit<NameFacts, 'live'>): (loss: LostName) => boolean {
  const declared = new Set(hosts.flatMap(({ after }) => namesIn(after)))
  const isAllowedOn = ({ base, allowedWithoutBase }: Host, loss: LostName): boolean =>
    typeof base === 'object'
      ? base.allowedRemovals.some(pattern => covers(pattern, loss)) || (base.isUnfinished && !declared.has(loss.name))
      : allowedWithoutBase.some(pattern => covers(pattern, loss))
  return loss =>
    allowedRemovals.some(pattern => covers(pattern, loss)) || loss.hosts.every(host => isAllowedOn(host, loss))
}

export function unusedAllowances({ hosts, allowedRemovals }: Omit<NameFacts, 'live'>): readonly Objection[] {
  if (allowedRemovals.length === 0 || hosts.some(({ isBeforeIncomplete }) => isBeforeIncomplete)) return []
  const names = [...new Set(hosts.flatMap(({ before }) => namesIn(before)))]
  return allowedRemovals
    .filter(pattern => !pattern.includes('=') && !names.some(name => covers(pattern, { name })))
    .map(pattern => ({
      severity: 'warning',
      message: `-allow-removal: no host declares a name that matches ${JSON.stringify(pattern)}`,
      hint: 'write SERVICE, TAG.SERVICE, NAME.query, or a setting as in domain=consul',
    }))
}

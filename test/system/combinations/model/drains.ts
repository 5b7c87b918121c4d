import { served } from './dns.js'
import { checkStatus, isHealthy, mirroredBy } from './health.js'
import { checkId, decidingChecks, instancesOf, isLocal, names, wholeNode } from './state.js'
import type { Check, Instance, State, Warning } from './state.js'

/** What a command must do. It is `either` where the manual allows both results. */
export type Verdict = 'succeeds' | 'fails' | 'either'

export interface Minimum {
  readonly value: number
  readonly isPercentage: boolean
}

function combined(verdicts: readonly Verdict[]): Verdict {
  if (verdicts.includes('fails')) return 'fails'
  return verdicts.includes('either') ? 'either' : 'succeeds'
}

/** `target` is the ID of an instance, or `wholeNode`. */
export const coveredBy = (state: State, target: string): Instance[] =>
  state.instances.filter(instance => isLocal(instance) && (target === wholeNode || target === instance.id))

export function withDrain(state: State, target: string): State {
  const warnings = coveredBy(state, target).flatMap(instance =>
    instance.checks
      .filter(check => checkStatus(state, instance, check) === 'warning')
      .map(check => ({ key: check.key, checkId: checkId(instance, check) })),
  )
  return { ...state, drains: new Map(state.drains).set(target, warnings) }
}

export function withoutDrain(state: State, target: string): State {
  const drains = new Map(state.drains)
  drains.delete(target)
  return { ...state, drains }
}

export function drainVerdict(state: State, target: string, minimum: Minimum): Verdict {
  return names.every(name => leavesMinimum(state, name, target, minimum)) ? 'succeeds' : 'fails'
}

/** The rules of "Keep a minimum of healthy instances" in the manual. */
function leavesMinimum(state: State, name: string, target: string, minimum: Minimum): boolean {
  const all = instancesOf(state, name)
  const required = minimum.isPercentage ? Math.ceil((minimum.value * all.length) / 100) : minimum.value
  const isDrained = (instance: Instance): boolean => coveredBy(state, target).includes(instance)

  const healthy = all.filter(instance => isHealthy(state, instance))
  if (healthy.some(isDrained)) return healthy.filter(instance => !isDrained(instance)).length >= required
  if (!served(state, name).srv.some(isDrained)) return true
  return served(withDrain(state, target), name).srv.length >= required
}

/** Each check counts with the status that it would have without this drain. */
export function undrainVerdict(state: State, target: string): Verdict {
  const after = withoutDrain(state, target)
  if (after.drains.has(wholeNode)) return 'fails'
  const returning = coveredBy(state, target).filter(instance => !after.drains.has(instance.id))
  const warnings = state.drains.get(target) ?? []
  const verdictOf = (instance: Instance, check: Check): Verdict => {
    // The target of such an alias either returns too, or stays drained.
    const [mirrored] = mirroredBy(after, instance, check)
    if (target === wholeNode && mirrored !== undefined && isLocal(mirrored)) return 'succeeds'
    const status = checkStatus(after, instance, check)
    if (status === 'passing') return 'succeeds'
    if (status === 'critical' || state.dns.onlyPassing) return 'fails'
    return warningVerdict(warnings, { key: check.key, checkId: checkId(instance, check) })
  }
  return combined(returning.flatMap(instance => decidingChecks(instance).map(check => verdictOf(instance, check))))
}

function warningVerdict(earlier: readonly Warning[], current: Warning): Verdict {
  const related = earlier.filter(({ key, checkId }) => key === current.key || checkId === current.checkId)
  if (related.length === 0) return 'fails'
  // The manual does not specify whether the warning of a renumbered check belongs to that check or to its ID.
  const isSame = related.some(({ key, checkId }) => key === current.key && checkId === current.checkId)
  return isSame ? 'succeeds' : 'either'
}

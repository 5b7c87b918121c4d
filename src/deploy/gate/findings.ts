import type { ObservedCheck } from '../../model/observed-check.js'
import {
  findingKindOf,
  maxDeploymentEntries,
  type Finding,
  type Findings,
  type FindingState,
} from '../../fleet/index.js'
import type { Suspicion, TrackedChecks } from './tracked-checks.js'

/** What one check says about a deployment; undefined if it has nothing against it. */
function stateOf(check: ObservedCheck, suspicion: Suspicion | undefined): FindingState | undefined {
  const state = stateInService(check, suspicion)
  return state !== undefined && check.isInMaintenance ? 'maintenance' : state
}

function stateInService(check: ObservedCheck, suspicion: Suspicion | undefined): FindingState | undefined {
  // If these are not suspect, their problems are listed as unverified.
  if (check.isStopped === true || check.kind === 'template') return suspicion && 'failed'
  return check.kind === 'ttl' ? ttlState(check, suspicion) : polledState(check, suspicion)
}

function ttlState({ isCritical, runs }: ObservedCheck, suspicion: Suspicion | undefined): FindingState | undefined {
  if (suspicion === undefined) return isCritical ? 'failed-earlier' : undefined
  if (isCritical && runs.failingSince !== undefined) return 'failed'
  if (isCritical || suspicion.reason === 'renamed') return 'awaits-report'
  return suspicion.reason === 'added' ? 'unreported' : undefined
}

function polledState({ kind, runs }: ObservedCheck, suspicion: Suspicion | undefined): FindingState | undefined {
  // An unchanged watch is no part of the deployment.
  if (suspicion === undefined && kind === 'watch') return undefined
  if (runs.latestAt === -Infinity || runs.latestAt < (suspicion?.since ?? -Infinity)) return 'not-run'
  if (suspicion !== undefined && kind === 'tag') return 'tag-lost'
  if (suspicion !== undefined) return runs.warningSince === undefined ? 'failed' : 'warning'
  return runs.failingSince === undefined || kind === 'tag' ? undefined : 'failed-earlier'
}

const unverifiedStates: readonly FindingState[] = ['maintenance', 'failed-earlier', 'unreported']

type Scope = 'own' | 'external'

/** An idle agent reports the same checks every few seconds, and thousands of them may be flagged. */
const cache = new WeakMap<TrackedChecks, Partial<Record<Scope, Findings>>>()

/** Summarizes the states of either the agent's own checks or those of the declared nodes. */
export function findingsOf(checks: TrackedChecks, scope: Scope): Findings {
  const known = cache.get(checks)
  const findings = known?.[scope] ?? summarize(checks, scope)
  cache.set(checks, { ...known, [scope]: findings })
  return findings
}

function summarize(checks: TrackedChecks, scope: Scope): Findings {
  const distinct = new Map<string, Finding>()
  const counts = new Map<FindingState, number>()
  for (const { check, suspicion } of checks.flagged.values()) {
    if (check === undefined || (check.node !== undefined) !== (scope === 'external')) continue
    const state = stateOf(check, suspicion)
    if (state === undefined) continue
    const count = counts.get(state) ?? 0
    // One more than fits is enough to know that the list is cut.
    if (count > maxDeploymentEntries) continue
    const { id, service, node = '' } = check
    const kind = findingKindOf(check.kind)
    const subject = [state, kind, node, service, state === 'tag-lost' ? id : ''].join('\0')
    if (distinct.has(subject)) continue
    distinct.set(subject, { state, kind, id, service, node })
    counts.set(state, count + 1)
  }
  const all = [...distinct.values()]
  const isUnverified = ({ state }: Finding): boolean => unverifiedStates.includes(state)
  return { suspects: bounded(all.filter(one => !isUnverified(one))), unverified: bounded(all.filter(isUnverified)) }
}

/** Failures come first. The last entry stands for all that do not fit, and so counts for every service. */
function bounded(findings: readonly Finding[]): readonly Finding[] {
  const sorted = findings.toSorted((a, b) => Number(b.state === 'failed') - Number(a.state === 'failed'))
  const [firstOfRest, ...others] = sorted.slice(maxDeploymentEntries - 1)
  if (firstOfRest === undefined || others.length === 0) return sorted
  const rest: Finding = { state: firstOfRest.state, kind: 'check', id: '', service: '', node: '' }
  return [...sorted.slice(0, maxDeploymentEntries - 1), rest]
}

// What the blame of the checks means for a deployment.
import {
  findingKindOf,
  maxDeploymentEntries,
  maxPassingDigests,
  type DeploymentReport,
  type Finding,
  type Findings,
  type FindingState,
} from '../../fleet/index.js'
import type { ObservedCheck } from '../../model/observed-check.js'
import { isSuspect, type Blame } from './blame.js'
import { wasServed, type Served } from './served.js'
import { hasRun, type TrackedChecks } from './tracked-checks.js'

/** What one check says about a deployment; undefined if it has nothing against it. */
function stateOf(check: ObservedCheck, blame: Blame): FindingState | undefined {
  const state = stateInService(check, blame)
  return state !== undefined && check.isInMaintenance ? 'maintenance' : state
}

function stateInService(check: ObservedCheck, blame: Blame): FindingState | undefined {
  // If these are not suspect, their problems are listed as unverified.
  if (check.isStopped === true || check.kind === 'template') return isSuspect(blame) ? 'failed' : undefined
  return check.kind === 'ttl' ? ttlState(check, blame) : polledState(check, blame)
}

function ttlState({ isCritical, runs }: ObservedCheck, blame: Blame): FindingState | undefined {
  if (blame.kind !== 'new') return isCritical ? 'failed-earlier' : undefined
  if (isCritical && runs.failingSince !== undefined) return 'failed'
  if (isCritical || blame.reason === 'renamed') return 'awaits-report'
  return blame.reason === 'added' ? 'unreported' : undefined
}

function polledState(check: ObservedCheck, blame: Blame): FindingState | undefined {
  const { kind, runs } = check
  // An unchanged watch is no part of the deployment.
  if (!isSuspect(blame) && kind === 'watch') return undefined
  if (!hasRun(check, blame)) return 'not-run'
  if (!isSuspect(blame)) return runs.failingSince === undefined || kind === 'tag' ? undefined : 'failed-earlier'
  if (kind === 'tag') return 'tag-lost'
  return runs.warningSince === undefined ? 'failed' : 'warning'
}

const unverifiedStates: readonly FindingState[] = ['maintenance', 'failed-earlier', 'unreported']

export interface FindingInputs {
  readonly checks: TrackedChecks
  readonly served: Served | undefined
  /** Returns the digest of the definition of one of the agent's checks, by its ID. */
  readonly digestOf: (id: string) => string | undefined
}

type AllFindings = Pick<DeploymentReport, 'own' | 'external' | 'passing'>

/** An idle agent reports the same checks every few seconds, and thousands of them may be flagged. */
const cache = new WeakMap<TrackedChecks, { readonly served: Served | undefined; readonly findings: AllFindings }>()

export function findingsOf(inputs: FindingInputs): AllFindings {
  const { checks, served } = inputs
  const known = cache.get(checks)
  if (known !== undefined && known.served === served) return known.findings
  const findings = { own: summarize(inputs, 'own'), external: summarize(inputs, 'external'), passing: passing(inputs) }
  cache.set(checks, { served, findings })
  return findings
}

/** Whether it is a check in the agent's files that decides about an instance. */
const isOfInstance = ({ kind, service, node, isStopped }: ObservedCheck): boolean =>
  (kind === 'polled' || kind === 'ttl') && service !== '' && node === undefined && isStopped !== true

/** Whether the check has never succeeded, and keeps an instance out of DNS that was not in it before. */
function mayBeStandby(check: ObservedCheck, blame: Blame, served: Served | undefined): boolean {
  const isNewlyDown = blame.kind === 'new' && check.isCritical && isOfInstance(check)
  return isNewlyDown && served !== undefined && !wasServed(served, check)
}

function passing({ checks, digestOf }: FindingInputs): readonly string[] {
  const digests = new Set<string>()
  for (const { blame, check } of checks.all.values()) {
    if (digests.size === maxPassingDigests) break
    const passes = blame.kind === 'passing' || (blame.kind === 'retesting' && blame.before === 'passing')
    const digest =
      passes && check !== undefined && isOfInstance(check) && !check.isCritical ? digestOf(check.id) : undefined
    if (digest !== undefined) digests.add(digest)
  }
  return [...digests]
}

/** Summarizes the states of either the agent's own checks or those of the declared nodes. */
function summarize({ checks, served, digestOf }: FindingInputs, scope: 'own' | 'external'): Findings {
  const distinct = new Map<string, Finding>()
  const counts = new Map<FindingState, number>()
  for (const { check, blame } of checks.flagged.values()) {
    if (check === undefined || (check.node !== undefined) !== (scope === 'external')) continue
    const state = stateOf(check, blame)
    if (state === undefined) continue
    const count = counts.get(state) ?? 0
    // One more than fits is enough to know that the list is cut.
    if (count > maxDeploymentEntries) continue
    const { id, service, node = '' } = check
    const kind = findingKindOf(check.kind)
    const isDown = state === 'failed' || state === 'awaits-report'
    const digest = isDown && mayBeStandby(check, blame, served) ? digestOf(id) : undefined
    const subject = [state, kind, node, service, state === 'tag-lost' ? id : '', digest].join('\0')
    if (distinct.has(subject)) continue
    distinct.set(subject, { state, kind, id, service, node, ...(digest !== undefined && { digest }) })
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

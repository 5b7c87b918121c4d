import type { ResumedState } from '../../checks/index.js'
import type { CheckDefinition } from '../../config/index.js'
import { sameData } from '../../lib/data/plain-data.js'
import type { RestoredStatus } from '../local-state.js'
import type { PersistedStatus } from '../persistence/persisted-format.js'
import type { Differences } from '../reconcile/compare.js'
import type { Entry } from '../sources/source.js'
import { identityOf, matchChecks, type IdentifiedCheck } from './same-check.js'

export type InitialState = RestoredStatus & ResumedState

interface StateContext {
  /** The states of the previous process, during the start. */
  readonly persisted: ReadonlyMap<string, PersistedStatus>
  /** Returns the state of a running check. */
  readonly stateOf: (id: string) => PersistedStatus | undefined
  /** The IDs of the checks that the request in progress has registered. */
  readonly registered: ReadonlySet<string>
  readonly bootId: string | undefined
  /** In Unix milliseconds. */
  readonly now: number
}

interface PreviousCheck extends IdentifiedCheck {
  readonly state: PersistedStatus | undefined
  /** Undefined for a persisted state. */
  readonly runsAs?: string
}

/** A state without a boot ID counts as one of this boot. */
export const isFromEarlierBoot = (state: PersistedStatus, bootId: string | undefined): boolean =>
  state.bootId !== undefined && bootId !== undefined && state.bootId !== bootId

/**
 * Decides which result each new or changed check starts with, by ID. Undefined means its declared status. A check that
 * continues the running check with the same ID is left out. Pure.
 */
export function initialStates(
  differences: Differences['checks'],
  context: StateContext,
): ReadonlyMap<string, InitialState | undefined> {
  const { persisted, registered, bootId, now } = context
  const checks = differences.filter(check => !isUnchanged(check))
  const next = checks.flatMap(({ desired, running }) =>
    desired ? { ...identified(desired), hasFixedId: !desired.origin.source.isDeclarative, desired, running } : [],
  )
  const matches = matchChecks(previousChecks(checks, context), next)
  const used = new Set([...matches.values()].map(({ runsAs }) => runsAs))
  const hasRebooted = [...persisted.values()].some(state => isFromEarlierBoot(state, bootId))
  const states = new Map<string, InitialState | undefined>()
  for (const check of next) {
    const { definition, origin } = check.desired
    const match = matches.get(check)
    if (match?.runsAs === definition.id) {
      if (replacesDeclaredStatus(check.desired, check.running, match.state)) states.set(definition.id, undefined)
      continue
    }
    // As in Consul, a registration continues whichever check had its ID.
    const isRegistered = registered.has(definition.id) && !origin.source.isDeclarative
    if (isRegistered && check.running && !match && !used.has(definition.id)) continue
    const state = match?.state
    if (definition.kind.type === 'ttl') states.set(definition.id, state && resumeTtl(state, now))
    else if (state ? isFromEarlierBoot(state, bootId) : hasRebooted) states.set(definition.id, unproven(state, now))
    else if (state?.reported === true)
      states.set(definition.id, { ...state, isUrgent: match?.runsAs !== undefined || match?.hash !== check.hash })
    else states.set(definition.id, state?.status === 'critical' ? unproven(state, now) : undefined)
  }
  return states
}

/** Whether a check was only read again, as when another part of its file has changed. It continues itself. */
const isUnchanged = ({ running, desired }: Differences['checks'][number]): boolean =>
  running?.origin.originalId === undefined
  && desired?.origin.originalId === undefined
  && sameData(running?.definition, desired?.definition)

/** A declared status is no result, so an edit of it applies to a check that has none yet. */
const replacesDeclaredStatus = (
  { definition, origin }: Entry<CheckDefinition>,
  running: Entry<CheckDefinition> | undefined,
  state: PersistedStatus | undefined,
): boolean =>
  origin.source.isDeclarative
  && state?.reported === false
  && state.status === running?.definition.status
  && state.status !== definition.status

const identified = ({ definition, origin }: Entry<CheckDefinition>): IdentifiedCheck => ({
  ...identityOf(definition),
  id: origin.originalId ?? definition.id,
})

function previousChecks(checks: Differences['checks'], { persisted, stateOf }: StateContext): readonly PreviousCheck[] {
  const previous: PreviousCheck[] = []
  for (const { id, running, desired } of checks) {
    const state = running ? stateOf(id) : persisted.get(id)
    if (running) previous.push({ ...identified(running), state, runsAs: id })
    // Older versions persisted no identity.
    else if (desired && state && !state.identity) previous.push({ ...identified(desired), state })
  }
  for (const [id, state] of persisted)
    if (state.identity) previous.push({ ...state.identity, id: state.originalId ?? id, state })
  return previous
}

/** The state of a check that has not run since the boot, whichever initial status it declares. */
function unproven(before: PersistedStatus | undefined, now: number): InitialState {
  const since = before?.status === 'critical' ? (before.since ?? now) : now
  return { status: 'critical', output: '', reported: false, since, isUrgent: true }
}

/** A TTL check retains its deadline. If that has passed while the agent was down, the check is critical. */
function resumeTtl(state: PersistedStatus, now: number): InitialState {
  const { status, output, expires } = state
  if (expires === undefined) return state
  if (expires > now) return { ...state, ttlExpires: expires }
  return {
    ...state,
    status: 'critical',
    output: output === '' ? 'TTL expired' : `TTL expired (last output before timeout follows): ${output}`,
    reported: true,
    ttlExpires: expires,
    ...(status !== 'critical' && { since: expires, old: status }),
  }
}

import { OverlayMap } from '../../lib/data/overlay-map.js'
import { sameData } from '../../lib/data/plain-data.js'
import { areTemplatesCurrent } from '../../fleet/index.js'
import { encodeCheck, hasSameRecord } from './check-records.js'
import { arrivalsIn, isCopying, startsCopy } from './copy.js'
import { reportOf } from './report.js'
import { allSteps, type GateAction, type GateEvent, type GateState, type Progress } from './state.js'
import { blamed, blamedFailures, withObservation } from './suspects.js'

type EventOf<Type extends GateEvent['type']> = Extract<GateEvent, { readonly type: Type }>

/** Returns the state of the gate after an event, and the actions to run. */
export function next(
  before: GateState,
  event: GateEvent,
): { readonly state: GateState; readonly actions: readonly GateAction[] } {
  const state = after(before, event)
  return { state, actions: actionsOf(before, state) }
}

function after(state: GateState, event: GateEvent): GateState {
  switch (event.type) {
    case 'loaded':
      return afterLoad(state, event)
    case 'overridden':
      return { ...state, changedAt: event.now, isSettled: false }
    case 'observed':
      return afterObservation(state, event)
    case 'polled':
      return afterPoll(state, event.progress)
  }
}

/** Whether the next observation must include the checks of external nodes. */
export function awaitsExternalChecks({ isRerunDue, checks }: GateState): boolean {
  if (isRerunDue) return true
  for (const { check, suspicion } of checks.flagged.values())
    if (suspicion !== undefined && check?.node !== undefined) return true
  return false
}

function afterLoad(before: GateState, { now, revisions, firstChangeAt = now }: EventOf<'loaded'>): GateState {
  const copying = startsCopy(before, revisions) ? withCopy(before, firstChangeAt) : before
  const state = { ...copying, loaded: revisions, pending: allSteps, changedAt: now, isSettled: false }
  const arrivals = arrivalsIn(before, revisions)
  if (arrivals.length === 0) return state
  const { deployment } = before
  const startedAt = Math.min(now, firstChangeAt, deployment.phase === 'arrived' ? deployment.startedAt : now)
  return {
    ...state,
    arrived: new Map([...state.arrived, ...arrivals]),
    arrivedAt: now,
    deployment: { phase: 'arrived', startedAt },
    isUpgrade: false,
    isRerunDue: true,
  }
}

/** A copy ends a deployment that has stalled. Its files may unblock that one, which must not blame any more checks. */
const withCopy = (state: GateState, startedAt: number): GateState => ({
  ...state,
  checks: blamedFailures(state.checks, startedAt),
  deployment: state.deployment.phase === 'arrived' ? state.deployment : { phase: 'none' },
})

function afterObservation(before: GateState, { readings, observation }: EventOf<'observed'>): GateState {
  if (observation === undefined) return { ...before, readings, areChecksRunning: false }
  const { now, syncLag } = readings
  const context = {
    previousAt: before.observedAt ?? -Infinity,
    areKnown: before.isUpgrade,
    blamesFailures: isCopying(before) || before.deployment.phase === 'arrived',
  }
  const { checks, hasCleared } = withObservation(before.checks, observation, context)
  const state = { ...before, readings, checks, areChecksRunning: true, observedAt: now, isUpgrade: false }
  if (!hasCleared) return state
  // The next stage of a deployment may rely on an instance that has just become healthy.
  const cleared = { ...state, verifiedAt: state.verifiedAt === undefined ? undefined : now, isSettled: false }
  if (syncLag === 0 || state.pending.includes('sync')) return cleared
  return { ...cleared, changedAt: now, pending: ['sync', ...state.pending] }
}

function afterPoll(before: GateState, { busy, obstacles }: Progress): GateState {
  const { now, syncLag } = before.readings
  // A change that the load has made is at least as old as the load. The margin is for rounding.
  const isUnsynced = now - before.changedAt < syncLag + 1
  // No step ends before the checks start. The revision would otherwise pass until the next poll has blamed them.
  const pending = before.pending.filter(
    step => !before.areChecksRunning || busy[step] || (step === 'sync' && isUnsynced),
  )
  const isApplied = pending.length === 0 && obstacles?.length === 0
  const waiting = { ...before, pending }
  // A template that fails is pending too.
  const isBlocked = (obstacles?.length ?? 0) > 0 && pending.every(step => step === 'template')
  const state = isApplied ? withRunningRevisions(withRerun(waiting)) : withStall(withEarlyBlame(waiting), isBlocked)
  const { revisionAge, templateLag, ...report } = reportOf(state)
  const hasCurrentTemplates = areTemplatesCurrent(templateLag, revisionAge)
  // Only a server can tell whether a lost tag matters.
  const isOwnVerified = report.own.suspects.every(suspect => suspect.state === 'tag-lost')
  const isVerified = isOwnVerified && (report.external?.suspects.length ?? 0) === 0
  const reported = [report, obstacles, hasCurrentTemplates]
  return {
    ...state,
    isSettled: isApplied && isVerified && hasCurrentTemplates && state.areChecksRunning,
    reported: sameData(reported, state.reported) ? state.reported : reported,
  }
}

/** The revision may never be applied, and the next one must not pass because of that. */
function withEarlyBlame(state: GateState): GateState {
  const { deployment, checks, readings } = state
  if (deployment.phase !== 'arrived' || !state.areChecksRunning) return state
  const { startedAt } = deployment
  return { ...state, checks: blamed(checks, startedAt, readings.now), deployment: { phase: 'applying', startedAt } }
}

/** A stall can last for days. The deployment is not to blame for what fails meanwhile, even if it is applied later. */
function withStall(state: GateState, isBlocked: boolean): GateState {
  const { deployment, checks, readings } = state
  if (!isBlocked || !state.areChecksRunning || deployment.phase === 'none') return state
  return {
    ...state,
    checks: deployment.phase === 'stalled' ? checks : blamed(checks, deployment.startedAt, readings.now),
    deployment: { phase: 'stalled', startedAt: readings.now },
  }
}

/** Only results from now on count for a new revision, since a template or a removal can break a check too. */
function withRerun(state: GateState): GateState {
  const { deployment, isRerunDue, areChecksRunning } = state
  const { now } = state.readings
  if (!isRerunDue || !areChecksRunning) return state
  const checks = deployment.phase === 'none' ? state.checks : blamed(state.checks, deployment.startedAt, now)
  return { ...state, checks, deployment: { phase: 'none' }, isRerunDue: false, verifiedAt: now }
}

/** A directory whose `REVISION` is empty or invalid retains its revision. */
function withRunningRevisions(state: GateState): GateState {
  const revisions = [...state.loaded].map(
    ([directory, revision]) => [directory, revision || (state.running.get(directory) ?? '')] as const,
  )
  return { ...state, running: new Map(revisions.filter(([, revision]) => revision !== '')) }
}

function actionsOf(before: GateState, state: GateState): readonly GateAction[] {
  const actions: GateAction[] = []
  for (const key of OverlayMap.differingKeys(before.checks.all, state.checks.all)) {
    const previous = before.checks.all.get(key)
    const current = state.checks.all.get(key)
    if (previous === undefined || current === undefined || !hasSameRecord(previous, current))
      actions.push({ type: 'persist-check', key, text: current && encodeCheck(current) })
  }
  const revisions = OverlayMap.differingKeys(before.running, state.running).map(directory => ({
    directory,
    revision: state.running.get(directory),
  }))
  for (const one of revisions) actions.push({ type: 'persist-revision', ...one })
  if (before.isRerunDue && !state.isRerunDue) actions.push({ type: 'rerun-checks' })
  const started = revisions.flatMap(({ directory, revision }) =>
    revision === undefined ? [] : { directory, running: revision, onDisk: revision },
  )
  if (state.reported !== before.reported) actions.push({ type: 'report', started })
  return actions
}

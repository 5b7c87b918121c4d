/*
 * A *track* is one thing about an instance that changes over time: the status of a check, or whether the instance is
 * registered. Its value is a status, `none` while it does not exist, or undefined if the log does not record it.
 */
import type { CheckJson } from '../../model/api/catalog.js'
import type { ChangeEntry } from '../../model/changes.js'
import type { Period } from './service-log.js'

export type CurrentCheck = Pick<CheckJson, 'CheckID' | 'Status' | 'ServiceID' | 'StatusSince'>

export interface Track {
  /** A registration is `passing`, and maintenance is `critical`, while it exists. */
  readonly kind: 'registration' | 'check' | 'maintenance'
  readonly isOfNode: boolean
  /** When its value may have changed, in Unix milliseconds. */
  readonly times: readonly number[]
  readonly valueAt: (time: number) => string | undefined
}

interface Transition {
  readonly time: number
  readonly before?: string | undefined
  readonly after?: string | undefined
}

type TrackId = Pick<Track, 'kind' | 'isOfNode'> & { readonly checkId?: string }

const agentCheck = 'serfHealth'

/** Returns the tracks of the registration, and of each check that an instance has or had. */
export function tracksOf(
  checks: readonly CurrentCheck[],
  entries: readonly ChangeEntry[],
  gaps: readonly Period[],
): readonly Track[] {
  const trackOf = (id: TrackId, current: string, since = ''): Track => {
    const transitions: Transition[] = [
      ...gaps.flatMap(({ from, to }) => [{ time: from }, { time: to }]),
      ...entries.flatMap(entry => transitionOf(entry, id) ?? []),
      { time: Infinity, before: current },
    ].sort((a, b) => a.time - b.time)
    const currentSince = Date.parse(since)
    return {
      kind: id.kind,
      isOfNode: id.isOfNode,
      times: transitions.map(({ time }) => time),
      valueAt: time => recordedValue(transitions, time) ?? (currentSince <= time ? current : undefined),
    }
  }
  const serviceIds = new Map<string, string>()
  for (const { ID, ServiceID = '' } of entries) if (ID !== undefined) serviceIds.set(ID, ServiceID)
  for (const { CheckID, ServiceID } of checks) serviceIds.set(CheckID, ServiceID)
  const checkTracks = [...serviceIds].map(([checkId, serviceId]) => {
    const kind = /^_(node_maintenance$|service_maintenance:)/.test(checkId) ? 'maintenance' : 'check'
    const check = checks.find(({ CheckID }) => CheckID === checkId)
    return trackOf({ kind, isOfNode: serviceId === '', checkId }, check?.Status ?? 'none', check?.StatusSince)
  })
  return [trackOf({ kind: 'registration', isOfNode: false }, 'passing'), ...checkTracks]
}

/** If the transitions before and after a time disagree, an entry is missing between them. */
function recordedValue(transitions: readonly Transition[], time: number): string | undefined {
  const next = transitions.findIndex(transition => transition.time > time)
  const earlier = transitions[next - 1]?.after
  const later = transitions[next]?.before
  return earlier !== undefined && later !== undefined && earlier !== later ? undefined : (earlier ?? later)
}

function transitionOf(entry: ChangeEntry, track: TrackId): Transition | undefined {
  const values = valuesAround(entry, track)
  if (values === undefined) return undefined
  return { time: Date.parse(entry.Time), before: values.before, after: entry.Uncertain ? undefined : values.after }
}

/**
 * Returns undefined if an entry does not affect a track. Checks that come or go with their service or node have no
 * entries of their own, so their values are unknown.
 */
function valuesAround(
  { Kind, Action, ID, Previous }: ChangeEntry,
  { kind, isOfNode, checkId }: TrackId,
): Omit<Transition, 'time'> | undefined {
  if (Kind === 'check' && ID === checkId)
    return { before: Previous, after: Action === 'deregistered' ? 'none' : Action }
  if (Kind === 'maintenance' && ID === checkId)
    return Action === 'enabled' ? { before: 'none', after: 'critical' } : { before: 'critical', after: 'none' }
  if (Kind === 'service' && Action !== 'updated' && !isOfNode) {
    if (kind !== 'registration') return {}
    return Action === 'registered' ? { before: 'none', after: 'passing' } : { before: 'passing', after: 'none' }
  }
  if (Kind !== 'node') return undefined
  if (['left', 'removed', 'deregistered'].includes(Action)) {
    if (checkId === agentCheck) return { before: agentStatus(Previous) }
    return kind === 'registration' ? { after: 'none' } : {}
  }
  if (checkId !== agentCheck || !['failed', 'alive', 'silent', 'restarting'].includes(Action)) return undefined
  return { before: agentStatus(Previous), after: agentStatus(Action) }
}

/** An agent that is silent or restarting still passes its check. */
function agentStatus(state: string | undefined): string | undefined {
  if (state === undefined) return undefined
  return state === 'failed' ? 'critical' : 'passing'
}

// Reconstructs the past states of an instance from its current checks and the change log. Pure.
import type { ChangeEntry } from '../../model/changes.js'
import type { HealthState } from '../types.js'
import type { Period, ServiceLog } from './service-log.js'
import { tracksOf, type CurrentCheck, type Track } from './tracks.js'

export type PastState = HealthState | 'unregistered' | 'unknown'

export interface Segment extends Period {
  readonly state: PastState
}

export interface CurrentInstance {
  readonly node: string
  readonly id: string
  readonly checks: readonly CurrentCheck[]
}

/** Returns segments that cover the log's window without overlap, oldest first. */
export function timeline({ node, id, checks }: CurrentInstance, log: ServiceLog): readonly Segment[] {
  const { from: start, to: end } = log.window
  const entries = log.ofNode(node).filter(({ ServiceID }) => ServiceID === undefined || ServiceID === id)
  const tracks = tracksOf(checks, entries, log.gaps)
  const unrecorded = [...log.gaps, ...skippedRepeats(entries, start)]
  const times = [...tracks.flatMap(track => track.times), ...unrecorded.flatMap(({ from, to }) => [from, to])]
  const starts = [start, ...new Set(times.filter(time => time > start && time < end))].sort((a, b) => a - b)
  const segments: Segment[] = []
  for (const [at, from] of starts.entries()) {
    const state = unrecorded.some(gap => gap.from <= from && from < gap.to) ? 'unknown' : stateAt(tracks, from)
    const continued = segments.at(-1)?.state === state ? segments.pop() : undefined
    segments.push({ from: continued?.from ?? from, to: starts[at + 1] ?? end, state })
  }
  return withoutStartups(segments, entries)
}

/** A new check is critical until its first run, which normally ends within this time. */
const maxStartupMs = 1000

/** Counts the moment before the first results of a new instance's checks as the time before its registration. */
function withoutStartups(segments: readonly Segment[], entries: readonly ChangeEntry[]): readonly Segment[] {
  const registrations = entries.filter(({ Kind, Action }) => Kind === 'service' && Action === 'registered')
  const isStartup = ({ from, to, state }: Segment): boolean =>
    state === 'critical'
    && to !== segments.at(-1)?.to
    && to - from < maxStartupMs
    && registrations.some(({ Time }) => Date.parse(Time) === from)
  const result: Segment[] = []
  for (const segment of segments) {
    const previous = isStartup(segment) ? result.pop() : undefined
    result.push(previous === undefined ? segment : { ...previous, to: segment.to })
  }
  return result
}

function stateAt(tracks: readonly Track[], time: number): PastState {
  const values = tracks.map(({ kind, isOfNode, valueAt }) => ({ kind, isOfNode, value: valueAt(time) }))
  if (values.some(({ kind, value }) => kind === 'registration' && value === 'none')) return 'unregistered'
  const existing = values.filter(({ value }) => value !== undefined && value !== 'none')
  // A check of the service also proves that the instance was registered.
  if (existing.every(({ isOfNode }) => isOfNode)) return 'unknown'
  if (existing.some(({ kind }) => kind === 'maintenance')) return 'maintenance'
  const statuses = values.filter(({ kind }) => kind !== 'registration').map(({ value }) => value)
  if (statuses.includes('critical')) return 'critical'
  if (statuses.includes(undefined)) return 'unknown'
  return statuses.includes('warning') ? 'warning' : 'passing'
}

/** The periods in which a server has only counted the repeats of a change. */
function skippedRepeats(entries: readonly ChangeEntry[], windowStart: number): readonly Period[] {
  const lastRecorded = new Map<string, number>()
  return entries.flatMap(({ Time, Kind, Action, ID, Frequent, Skipped = 0 }) => {
    const key = [Kind, Action, ID].join('\0')
    if (Frequent) lastRecorded.set(key, Date.parse(Time))
    return Skipped > 0 ? { from: lastRecorded.get(key) ?? windowStart, to: Date.parse(Time) } : []
  })
}

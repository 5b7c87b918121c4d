import type { ChangeLogJson } from '../../model/api/changes.js'
import type { ChangeEntry } from '../../model/changes.js'

/** Times are Unix milliseconds. */
export interface Period {
  readonly from: number
  readonly to: number
}

/** The last 24 hours of the change log of a service. */
export interface ServiceLog {
  readonly window: Period
  /** The periods in which anything may have changed without an entry. */
  readonly gaps: readonly Period[]
  /** Oldest first. */
  readonly ofNode: (name: string) => readonly ChangeEntry[]
}

export interface LogResponse extends Omit<ChangeLogJson, 'Changes' | 'Cursor'> {
  readonly Changes: readonly ChangeEntry[]
}

const dayMs = 24 * 3_600_000

/**
 * @param response undefined if the log could not be read
 * @param browserTime applies only if there is no response
 */
export function serviceLog(response: LogResponse | undefined, browserTime: number): ServiceLog {
  const { Changes = [], Truncated = false, Time, RetainedSince } = response ?? {}
  const now = Time === undefined ? browserTime : Date.parse(Time)
  // A truncated log starts with its oldest entry.
  const start = Truncated ? Changes[0]?.Time : RetainedSince
  const gaps: Period[] = [{ from: 0, to: start === undefined ? now : Date.parse(start) }]
  const byNode = new Map<string, ChangeEntry[]>()
  for (const entry of Changes) {
    // A restore can change anything, so it is a gap without a duration.
    if (entry.Kind === 'gap' || entry.Kind === 'snapshot') {
      gaps.push({ from: Date.parse(entry.Since ?? entry.Time), to: Date.parse(entry.Time) })
    } else if (entry.Node !== undefined) {
      const entries = byNode.get(entry.Node.toLowerCase()) ?? []
      entries.push(entry)
      byNode.set(entry.Node.toLowerCase(), entries)
    }
  }
  return { window: { from: now - dayMs, to: now }, gaps, ofNode: name => byNode.get(name.toLowerCase()) ?? [] }
}

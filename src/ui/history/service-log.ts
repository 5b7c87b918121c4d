/** The fields of an entry of the change log that the history uses. */
export interface ChangeJson {
  readonly Time: string
  readonly Kind: string
  readonly Action: string
  readonly Previous?: string
  readonly Node?: string
  readonly ServiceID?: string
  readonly ID?: string
  readonly Detail?: string
  readonly Since?: string
  readonly Uncertain?: true
  readonly Frequent?: true
  readonly Skipped?: number
}

/** `/v1/changes`. */
export interface ChangeLogJson {
  readonly Changes: readonly ChangeJson[]
  readonly Truncated: boolean
  readonly Unresponsive: readonly string[]
  readonly Time: string
  readonly RetainedSince: string
}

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
  readonly ofNode: (name: string) => readonly ChangeJson[]
}

const dayMs = 24 * 3_600_000

/**
 * @param response undefined if the log could not be read
 * @param browserTime applies only if there is no response
 */
export function serviceLog(response: ChangeLogJson | undefined, browserTime: number): ServiceLog {
  const { Changes = [], Truncated = false, Time, RetainedSince } = response ?? {}
  const now = Time === undefined ? browserTime : Date.parse(Time)
  // A truncated log starts with its oldest entry.
  const start = Truncated ? Changes[0]?.Time : RetainedSince
  const gaps: Period[] = [{ from: 0, to: start === undefined ? now : Date.parse(start) }]
  const byNode = new Map<string, ChangeJson[]>()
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

import { isObject } from '../lib/data/plain-data.js'
import type { ChangeEntry } from '../model/changes.js'

const isOptional = (value: unknown, type: string): boolean => value === undefined || typeof value === type

/** Whether a value from a file or from another server can be filtered and displayed. */
export function isChangeEntry(value: unknown): value is ChangeEntry {
  if (!isObject(value)) return false
  const { Time, Server, Kind, Action, Node, Service, ServiceID, ID, Name, Detail, Services = [], Actor = {} } = value
  return (
    [Time, Server, Kind, Action].every(field => typeof field === 'string')
    && [Node, Service, ServiceID, ID, Name, Detail].every(field => isOptional(field, 'string'))
    && Array.isArray(Services)
    && Services.every(name => typeof name === 'string')
    && isObject(Actor)
    && isOptional(Actor.AccessorID, 'string')
  )
}

/** Returns undefined for a line that a crash has cut short. */
export function parseEntry(line: string): ChangeEntry | undefined {
  try {
    const value: unknown = JSON.parse(line)
    return isChangeEntry(value) ? value : undefined
  } catch {
    return undefined
  }
}

const timeStart = '{"Time":"'
const timeLength = new Date(0).toISOString().length

/** Returns the `Time` of a line, usually without parsing it; undefined if it has no entry. */
export const timeIn = (line: string): string | undefined =>
  line.startsWith(timeStart) ? line.slice(timeStart.length, timeStart.length + timeLength) : parseEntry(line)?.Time

/** Like {@link timeIn}, but returns the start of a gap. */
export const earliestTimeIn = (line: string): string | undefined =>
  (line.includes('gap"') ? parseEntry(line)?.Since : undefined) ?? timeIn(line)

/** Returns the entry for changes that are missing between two times, which are Unix milliseconds. */
export function gapEntry(server: string, since: number, until: number, reason: string): ChangeEntry {
  const [Since, Time] = [new Date(since).toISOString(), new Date(until).toISOString()]
  return { Time, Server: server, Kind: 'gap', Action: 'gap', Since, Reason: reason }
}

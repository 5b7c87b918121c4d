import { isObject, tryParseJson } from '../lib/data/plain-data.js'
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
  const value = tryParseJson(line)
  return isChangeEntry(value) ? value : undefined
}

export const linesOf = (bytes: Buffer): readonly string[] => bytes.toString().split('\n')

/** Returns the times that some lines concern. Only gaps and summaries are out of order, so it parses few lines. */
export function periodOf(bytes: Buffer): { readonly from: number; readonly to: number } {
  const ends = [bytes.subarray(0, bytes.indexOf('\n') + 1), bytes.subarray(bytes.lastIndexOf('\n') + 1)]
  const [first, last] = ends.map(line => parseEntry(line.toString()))
  const isInOrder = first !== undefined && last !== undefined && !bytes.includes('gap"') && !bytes.includes('Skipped"')
  const times = (isInOrder ? [first, last] : linesOf(bytes).map(parseEntry))
    .flatMap(entry => [Date.parse(entry?.Time ?? ''), Date.parse(entry?.Since ?? '')])
    .filter(time => !Number.isNaN(time))
  return { from: Math.min(...times), to: Math.max(...times) }
}

/** Returns the entry for changes that are missing between two times, which are Unix milliseconds. */
export function gapEntry(server: string, since: number, until: number, reason: string): ChangeEntry {
  const Since = new Date(since).toISOString()
  const Time = new Date(until).toISOString()
  return { Time, Server: server, Kind: 'gap', Action: 'gap', Since, Reason: reason }
}

/** Equal for an entry and its copy. */
export const entryKey = ({
  Time,
  Index,
  Server,
  Kind,
  Action,
  Node,
  Service,
  ServiceID,
  ID,
  Name,
}: ChangeEntry): string => [Time, Index, Server, Kind, Action, Node, Service, ServiceID, ID, Name].join('\0')

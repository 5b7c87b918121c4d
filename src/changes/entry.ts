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

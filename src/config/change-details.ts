import type { NamedPort } from '../catalog/model/ports.js'
import { defaultPriority } from '../catalog/model/service-options.js'
import type { DeclaredChange, ServiceDefinition } from './types.js'

const portText = (one: NamedPort): string => `${one.name}=${one.port}${one.default ? ' (default)' : ''}`

/** The keys that decide where a service's clients go, each with its value as one line. */
const routingKeys = (service: ServiceDefinition | undefined): ReadonlyMap<string, string> =>
  new Map([
    ['ports', service?.ports?.map(portText).join(', ') ?? 'none'],
    ['priority', String(service?.priority ?? defaultPriority)],
  ])

/** Describes what a change does to those keys, for `plan` and `reload`: `priority: 1 -> 2`. */
export function changeDetails(change: DeclaredChange): readonly string[] {
  if (change.op === 'remove' || change.kind !== 'service') return []
  const [before, after] = [routingKeys(change.before?.definition), routingKeys(change.declared.definition)]
  return [...new Set([...before.keys(), ...after.keys()])].flatMap(key => {
    const [old = 'none', value = 'none'] = [before.get(key), after.get(key)]
    if (old === value) return []
    return change.op === 'add' ? `${key}: ${value}` : `${key}: ${old} -> ${value}`
  })
}

import { fieldsOf, isObject } from '../../lib/data/plain-data.js'
import type { Io } from '../output/io.js'

/** Warns about the list items, configuration keys and fields that an update has removed from an ACL object. */
export function warnAboutDropped(io: Io, before: object, after: object, hint: string): void {
  const updated = fieldsOf(after)
  const dropped = Object.entries(before).flatMap(([field, value]) => droppedOf(field, value, updated[field]))
  if (dropped.length > 0) io.err(`Warning: the update removed ${dropped.join('; ')}\n  ${hint}\n`)
}

function droppedOf(field: string, before: unknown, after: unknown): readonly string[] {
  if (typeof before === 'string') return before !== '' && (after ?? '') === '' ? [field] : []
  const remaining = new Set(itemNames(after))
  const names = itemNames(before).filter(name => !remaining.has(name))
  return names.length === 0 ? [] : [`${field} ${names.map(name => JSON.stringify(name)).join(', ')}`]
}

/** Only the keys of a configuration, since its values may be secrets. */
const itemNames = (value: unknown): readonly string[] =>
  Array.isArray(value) ? value.map(itemName) : Object.keys(fieldsOf(value))

/** Names a link, or another item of a list. */
export function itemName(item: unknown): string {
  if (!isObject(item)) return String(item)
  const { Name, ServiceName, NodeName, Datacenter, TemplateName, TemplateVariables } = item
  return [Name, ServiceName, NodeName, Datacenter, TemplateName, ...Object.values(fieldsOf(TemplateVariables))]
    .filter(part => typeof part === 'string')
    .join(':')
}

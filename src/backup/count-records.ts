import { consulType, readConsulRecord } from './consul-state.js'
import type { SavedRecords } from './types.js'

/** Count and total bytes of the records of one type. */
export interface RecordCount {
  readonly type: string
  readonly count: number
  readonly size: number
}

/** Count and total bytes of the KV entries under one prefix. */
export interface KvPrefix {
  readonly prefix: string
  readonly count: number
  readonly size: number
}

/** Maps tables to the type names of `consul snapshot inspect`. */
const types: Readonly<Record<string, string>> = {
  'awaited-node': 'Register',
  'node': 'Register',
  'service': 'Register',
  'check': 'Register',
  'kv': 'KVS',
  'lock': 'KVS',
  'session': 'Session',
  'query': 'PreparedQuery',
  'query-name': 'PreparedQuery',
  'coordinate': 'CoordinateBatchUpdate',
  'autopilot': 'Autopilot',
  'event': 'UserEvent',
  'guard': 'Index',
  'acl-policy': 'ACLPolicy',
  'acl-policy-name': 'ACLPolicy',
  'acl-role': 'ACLRole',
  'acl-role-name': 'ACLRole',
  'acl-method': 'ACLAuthMethod',
  'acl-binding-rule': 'ACLBindingRule',
  'acl-token': 'ACLToken',
  'acl-claim': 'ACLToken',
  'acl-revived': 'ACLToken',
  'acl-join-token': 'JoinToken',
  'acl-enrollment': 'Enrollment',
  'acl-bootstrap': 'ACLBootstrap',
  'acl-origin': 'ACLOrigin',
  'origin': 'Origin',
  'declared-history': 'Origin',
  'imports': 'Origin',
  'cluster-id': 'SystemMetadata',
}

/** The records of these tables belong to an object of another. They add to its size, but not to the count. */
const dependentTables = new Set([
  'awaited-node',
  'lock',
  'query-name',
  'acl-policy-name',
  'acl-role-name',
  'acl-claim',
  'acl-revived',
])

const tableOf = (key: string): string => key.split('/')[0] ?? ''

/** Returns the type name of a muster record. */
export const recordType = (key: string): string => types[tableOf(key)] ?? 'Other'

/** `key` is set for KV entries. */
interface Counted {
  readonly type: string
  readonly size: number
  readonly key?: string
  readonly isDependent?: boolean
}

function* counted(saved: SavedRecords): Generator<Counted> {
  if (saved.writer === 'consul') {
    for (const record of saved.records) {
      const type = consulType(record.type)
      // Add one byte for the type.
      const size = record.value.length + 1
      yield type === 'KVS' ? { type, size, key: String(readConsulRecord(record).Key) } : { type, size }
    }
    return
  }
  for (const { key, value } of saved.records) {
    const type = recordType(key)
    const size = Buffer.byteLength(key) + value.length
    if (key.startsWith('kv/')) yield { type, size, key: key.slice('kv/'.length) }
    else yield { type, size, isDependent: dependentTables.has(tableOf(key)) }
  }
}

/** Sums records by type, largest first. */
export function countRecords(saved: SavedRecords): readonly RecordCount[] {
  const counts = new Map<string, { count: number; size: number }>()
  for (const { type, size, isDependent = false } of counted(saved)) add(counts, type, size, isDependent ? 0 : 1)
  return bySize([...counts].map(([type, sums]) => ({ type, ...sums })))
}

/**
 * Sums KV entries by the first `depth` segments of their keys.
 * @param below count only keys with this prefix
 */
export function countKv(saved: SavedRecords, depth: number, below: string): readonly KvPrefix[] {
  const counts = new Map<string, { count: number; size: number }>()
  for (const { key, size } of counted(saved))
    if (key?.startsWith(below) === true) add(counts, key.split('/').slice(0, depth).join('/'), size)
  return bySize([...counts].map(([prefix, sums]) => ({ prefix, ...sums })))
}

function add(counts: Map<string, { count: number; size: number }>, name: string, size: number, count = 1): void {
  const sums = counts.get(name) ?? { count: 0, size: 0 }
  counts.set(name, { count: sums.count + count, size: sums.size + size })
}

const bySize = <Sum extends { readonly size: number }>(sums: readonly Sum[]): readonly Sum[] =>
  [...sums].sort((a, b) => b.size - a.size)

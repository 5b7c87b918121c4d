import type { Change } from '../../model/changes.js'
import type { CatalogReads, PlannedWrite } from '../api.js'
import { kvKey, tableOf } from '../keys.js'
import { memberChange, nodeChange } from './node-changes.js'
import {
  authMethodChange,
  bindingRuleChange,
  enrollmentChange,
  joinTokenChange,
  keyChange,
  policyChange,
  queryChange,
  roleChange,
  sessionChange,
  tokenChange,
} from './object-changes.js'
import type { PlannedPut, PlannedRows } from './planned-rows.js'
import { checkChange, serviceChange } from './service-changes.js'

/** The tables whose changes are recorded, by the prefix of their keys. */
const describers = new Map<string, (plan: PlannedRows, key: string) => Change | undefined>([
  ['member', memberChange],
  ['node', nodeChange],
  ['service', serviceChange],
  ['check', checkChange],
  ['session', sessionChange],
  ['query', queryChange],
  ['kv', keyChange],
  ['acl-token', tokenChange],
  ['acl-policy', policyChange],
  ['acl-role', roleChange],
  ['acl-method', authMethodChange],
  ['acl-binding-rule', bindingRuleChange],
  ['acl-join-token', joinTokenChange],
  ['acl-enrollment', enrollmentChange],
])

/**
 * Yields what the writes of a plan would change, as the change log records it. Consume it before the commit.
 * @param keyPrefixes the KV entries to include
 */
export function* plannedChanges(
  state: CatalogReads,
  writes: readonly PlannedWrite[],
  keyPrefixes: readonly string[],
): Iterable<Change> {
  const isRecorded = (key: string): boolean => {
    const table = tableOf(key)
    return table === 'kv' ? keyPrefixes.some(prefix => key.startsWith(kvKey(prefix))) : describers.has(table)
  }
  const values = new Map<string, PlannedPut | undefined>()
  const keys: string[] = []
  for (const write of writes) {
    for (const key of write.kind === 'delete-range' ? write.keys : [write.key]) {
      if (!isRecorded(key)) continue
      values.set(key, write.kind === 'put' ? write : undefined)
      // The change of a member is the cause of the others.
      if (key.startsWith('member/')) keys.unshift(key)
      else keys.push(key)
    }
  }
  const plan = { state, values }
  for (const key of keys) {
    const change = describers.get(tableOf(key))?.(plan, key)
    if (change !== undefined) yield change
  }
}

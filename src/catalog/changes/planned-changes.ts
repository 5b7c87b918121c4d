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

type Describer = (plan: PlannedRows, key: string) => Change | readonly Change[] | undefined

/** The tables whose changes are recorded, by the prefix of their keys. */
const describers = new Map<string, Describer>([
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

/** Whether a change of a store key that starts with `start` may be recorded. It spares a visit to a large tree. */
function mayBeRecorded(start: string, keyPrefixes: readonly string[]): boolean {
  const describe = describers.get(tableOf(start))
  if (describe !== keyChange) return describe !== undefined
  return keyPrefixes.map(kvKey).some(prefix => start.startsWith(prefix) || prefix.startsWith(start))
}

/**
 * Returns what the writes of a plan would change, as the change log records it. Call it before the commit.
 * @param keyPrefixes the KV entries to include
 * @param limit the most changes to return
 */
export function plannedChanges(
  state: CatalogReads,
  writes: readonly PlannedWrite[],
  keyPrefixes: readonly string[],
  limit = Infinity,
): readonly Change[] {
  const values = new Map<string, PlannedPut | undefined>()
  const rows: { readonly key: string; readonly describe: Describer }[] = []
  const members: typeof rows = []
  const add = (key: string, put: PlannedPut | undefined): void => {
    const describe = describers.get(tableOf(key))
    if (describe === undefined) return
    if (describe === keyChange && !keyPrefixes.some(prefix => key.startsWith(kvKey(prefix)))) return
    values.set(key, put)
    if (describe === memberChange) members.push({ key, describe })
    else rows.push({ key, describe })
  }
  for (const write of writes) {
    if (write.kind !== 'delete-range') add(write.key, write.kind === 'put' ? write : undefined)
    else if (mayBeRecorded(write.from, keyPrefixes)) for (const key of write.keys) add(key, undefined)
  }
  // The change of a member is the cause of the others, and a member that is replaced goes before the new one comes.
  members.sort((a, b) => Number(values.get(a.key) !== undefined) - Number(values.get(b.key) !== undefined))
  const plan = { state, values }
  const changes: Change[] = []
  for (const { key, describe } of members.concat(rows)) {
    if (changes.length >= limit) break
    const change = describe(plan, key)
    if (change !== undefined) changes.push(...('Kind' in change ? [change] : change))
  }
  return changes.slice(0, limit)
}

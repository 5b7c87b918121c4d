import { isMaintenanceCheck } from '../model/catalog/health.js'
import { isOwnLockKey } from '../model/lock-keys.js'
import type { WritePriority } from '../store/index.js'
import type { CatalogReads, PlannedWrite } from './api.js'
import { decodeCheck } from './entry-codec.js'
import { keyComponents, kvKey, lockKey, tableOf } from './keys.js'

type Put = Extract<PlannedWrite, { readonly kind: 'put' }>

const membershipTables = new Set(['member', 'alive', 'reap', 'awaited-node', 'steward', 'wan'])
/** A restore is one way to empty a full store. */
const restoreTables = new Set(['restore', 'restore-lock'])
const registrationTables = new Set(['node', 'service', 'check'])

/** Far more than the locks of drains and deployments store. */
const maxOwnLockBytes = 4096

/** Decides from the writes of a plan how long a store that fills up accepts it. */
export function writePriority(writes: readonly PlannedWrite[], state: CatalogReads): WritePriority {
  const puts = writes.filter(write => write.kind === 'put')
  const keys = new Set(writes.map(write => (write.kind === 'delete-range' ? write.from : write.key)))
  const isDeclared = puts.some(({ key }) => tableOf(key) === 'origin')
  const data = puts.filter(put => isData(put) && !releasesLock(put, keys, state))
  if (data.length > 0) return isDeclared || data.every(put => isOperatorKey(put, state)) ? 'operation' : 'application'
  if (puts.length < writes.length || puts.some(put => isHealth(put, state) || releasesLock(put, keys, state)))
    return 'health'
  return !isDeclared && puts.some(put => isExternalRegistration(put, state)) ? 'application' : 'operation'
}

const isData = ({ key }: Put): boolean => ['kv', 'query', 'event'].includes(tableOf(key))

const kvNameOf = ({ key }: Put): string | undefined => (tableOf(key) === 'kv' ? key.slice(kvKey('').length) : undefined)

/** The end of a lock writes its key again, also when a failed check ends the session. */
function releasesLock(put: Put, writtenKeys: ReadonlySet<string>, { locks }: CatalogReads): boolean {
  const name = kvNameOf(put)
  return name !== undefined && (locks.get(name)?.session ?? '') !== '' && writtenKeys.has(lockKey(name))
}

function isOperatorKey(put: Put, { origins }: CatalogReads): boolean {
  const name = kvNameOf(put)
  if (name === undefined) return false
  return (isOwnLockKey(name) && put.value.length <= maxOwnLockBytes) || origins.get('key', name) !== undefined
}

function isHealth({ key, value }: Put, { checks, revision }: CatalogReads): boolean {
  if (tableOf(key) !== 'check') return membershipTables.has(tableOf(key)) || restoreTables.has(tableOf(key))
  const { node, id, status } = decodeCheck({ key, value, created: revision, modified: revision })
  const existing = checks.get(node, id)
  return existing === undefined ? isMaintenanceCheck(id) : existing.status !== status
}

/** Whether it registers something on a node that has no agent and that no file declares. */
function isExternalRegistration({ key }: Put, { members, origins }: CatalogReads): boolean {
  if (!registrationTables.has(tableOf(key))) return false
  const [node = ''] = keyComponents(key)
  return members.named(node).length === 0 && origins.get('node', node) === undefined
}

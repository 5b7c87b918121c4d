import { count } from '../../lib/text/count.js'
import type { Change, ChangeKind } from '../../model/changes.js'
import type { StoreEntry } from '../../store/index.js'
import { decodeAuthMethod, decodeBindingRule, decodePolicy, decodeRole, decodeToken } from '../acl/acl-codec.js'
import { decodeEnrollment, decodeJoinToken, namelessRemoval } from '../acl/enrollment-codec.js'
import type { CatalogReads } from '../api.js'
import { decodeCheck } from '../entry-codec.js'
import { checkKey, keyComponents, kvKey, nodeKey } from '../keys.js'
import { decodeQuery } from '../queries/query-codec.js'
import { checksOf, type Session } from '../sessions/types.js'
import { changedFields, renameDetails, isDeleted, written, type PlannedRows } from './planned-rows.js'

/** Describes the writes to a table of objects that are created, updated and deleted. */
const objectChange =
  <Row extends object>(
    kind: ChangeKind,
    find: (state: CatalogReads, id: string) => Row | undefined,
    decode: (entry: StoreEntry) => Row,
    identify: (row: Row) => Pick<Change, 'ID' | 'Name'>,
  ) =>
  (plan: PlannedRows, key: string): Change | readonly Change[] | undefined => {
    const before = find(plan.state, keyComponents(key)[0] ?? '')
    const after = written(plan, key, decode)
    if (after === undefined) return before && { Kind: kind, Action: 'deleted', ...identify(before) }
    if (before === undefined) return { Kind: kind, Action: 'created', ...identify(after) }
    // Of these objects, only a query has permissions that depend on its name.
    if (kind === 'query' && identify(before).Name !== identify(after).Name)
      return [
        { Kind: kind, Action: 'deleted', ...identify(before), Detail: renameDetails.from },
        { Kind: kind, Action: 'created', ...identify(after), Detail: renameDetails.to },
      ]
    const detail = changedFields(before, after)
    return detail === undefined ? undefined : { Kind: kind, Action: 'updated', ...identify(after), Detail: detail }
  }

export const tokenChange = objectChange(
  'token',
  ({ tokens }, id) => tokens.get(id),
  decodeToken,
  ({ accessor, description }) => ({ ID: accessor, Name: description }),
)

export const policyChange = objectChange(
  'policy',
  ({ policies }, id) => policies.get(id),
  decodePolicy,
  ({ id, name }) => ({ ID: id, Name: name }),
)

export const roleChange = objectChange(
  'role',
  ({ roles }, id) => roles.get(id),
  decodeRole,
  ({ id, name }) => ({ ID: id, Name: name }),
)

export const authMethodChange = objectChange(
  'auth-method',
  ({ authMethods }, name) => authMethods.get(name),
  decodeAuthMethod,
  ({ name }) => ({ Name: name }),
)

export const bindingRuleChange = objectChange(
  'binding-rule',
  ({ bindingRules }, id) => bindingRules.get(id),
  decodeBindingRule,
  ({ id, description }) => ({ ID: id, Name: description }),
)

export const joinTokenChange = objectChange(
  'join-token',
  ({ joinTokens }, id) => joinTokens.get(id),
  decodeJoinToken,
  ({ id, description }) => ({ ID: id, Name: description }),
)

/** A query's full ID lets anyone execute it with its stored token, so only a prefix is recorded. */
export const queryChange = objectChange(
  'query',
  ({ queries }, id) => queries.get(id),
  decodeQuery,
  ({ id, name }) => ({ ID: id.slice(0, 8), Name: name }),
)

export function enrollmentChange(plan: PlannedRows, key: string): Change | undefined {
  const after = written(plan, key, decodeEnrollment)
  const enrollment = after ?? plan.state.enrollments.get(keyComponents(key)[0] ?? '')
  // The removal itself was recorded under the machine's name.
  if (enrollment === undefined || enrollment.node === namelessRemoval(enrollment.nodeId)) return undefined
  const action = after === undefined ? 'deleted' : after.removeTime === undefined ? 'created' : 'revoked'
  return { Kind: 'enrollment', Action: action, Node: enrollment.node, ID: enrollment.nodeId }
}

export function keyChange(plan: PlannedRows, key: string): Change | undefined {
  const name = key.slice(kvKey('').length)
  const existed = plan.state.kv.get(name) !== undefined
  if (isDeleted(plan, key)) return existed ? { Kind: 'key', Action: 'deleted', Name: name } : undefined
  return { Kind: 'key', Action: existed ? 'updated' : 'created', Name: name }
}

/** Only the end of a session is recorded. The keys of its locks are not named, since they have other permissions. */
export function sessionChange(plan: PlannedRows, key: string): Change | undefined {
  const session = isDeleted(plan, key) ? plan.state.sessions.get(keyComponents(key)[0] ?? '') : undefined
  if (session === undefined) return undefined
  const locks = [...plan.state.locks.heldBy(session.id)].length
  const details = [lostDependency(plan, session), locks === 0 ? undefined : `it held ${count(locks, 'lock')}`]
  return {
    Kind: 'session',
    Action: 'ended',
    Node: session.node,
    ID: session.id,
    Name: session.name,
    Detail: details.filter(one => one !== undefined).join('; '),
  }
}

function lostDependency(plan: PlannedRows, session: Session): string | undefined {
  if (isDeleted(plan, nodeKey(session.node))) return 'its node was removed'
  for (const id of checksOf(session)) {
    const key = checkKey(session.node, id)
    if (isDeleted(plan, key)) return `its check ${JSON.stringify(id)} was removed`
    if (written(plan, key, decodeCheck)?.status === 'critical') return `its check ${JSON.stringify(id)} is critical`
  }
  return undefined
}

import { contentHash, type CatalogCommand, type CatalogReads } from '../../../catalog/index.js'
import { MusterError } from '../../../lib/errors.js'
import type { RequestQuery } from '../../request/query.js'

export const casParameter = {
  cas: 'Act only if the object [still has this version](../access-control.md#concurrent-changes).',
}

const objectsOf = (state: CatalogReads) => ({
  'token': state.tokens,
  'policy': state.policies,
  'role': state.roles,
  'auth-method': state.authMethods,
  'binding-rule': state.bindingRules,
})

export type ObjectKind = keyof ReturnType<typeof objectsOf>

const nouns = {
  'token': 'token',
  'policy': 'policy',
  'role': 'role',
  'auth-method': 'auth method',
  'binding-rule': 'binding rule',
} as const

export const nounOf = (kind: ObjectKind) => nouns[kind]

/** An object that is replicated has another index in each datacenter, so its version is its hash. */
function versionOf(state: CatalogReads, kind: ObjectKind, id: string): string {
  const object = objectsOf(state)[kind].get(id)
  if (object === undefined) return '0'
  return 'config' in object || 'bindType' in object ? String(object.modified) : contentHash(object)
}

/** Applies a request's `cas` parameter to a command that updates or deletes an ACL object. */
export function withCas<Result>(
  query: RequestQuery,
  kind: ObjectKind,
  id: string,
  command: CatalogCommand<Result>,
): CatalogCommand<Result> {
  if (!query.has('cas')) return command
  // In a query string, a plus sign that is not escaped becomes a space.
  const expected = query.first('cas').replaceAll(' ', '+')
  return state => {
    const version = versionOf(state, kind, id)
    if (version === expected) return command(state)
    const reason = expected === '0' ? 'already exists' : `has been ${version === '0' ? 'deleted' : 'changed'}`
    return {
      rejection: new MusterError('ACL_CONFLICT', `the ${nounOf(kind)} ${reason}`, {
        status: 409,
        hint: 'nothing was written; review its current state, and try again',
      }),
    }
  }
}

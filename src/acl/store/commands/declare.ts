import { randomUUID } from 'node:crypto'
import type { DeclaredAclObject, DeclaredJoinToken, DeclaredToken } from '../../../policy/index.js'
import { MusterError } from '../../../lib/errors.js'
import { derivedUuid } from '../../../lib/text/uuid.js'
import { encodeAclOrigin } from '../../../catalog/acl/acl-codec.js'
import type { AclOrigin, AclOriginData } from '../../../catalog/acl/types.js'
import type { CatalogReads, CatalogCommand, PlannedWrite } from '../../../catalog/api.js'
import { withoutRevisions } from '../../../catalog/fields.js'
import { aclOriginKey, declaredKey } from '../../../catalog/keys.js'
import { sameData } from '../../../lib/data/plain-data.js'
import { putAuthMethod, removeAuthMethod } from './auth-method.js'
import { putBindingRule, removeBindingRule, type AssertSelector } from './binding-rule.js'
import type { GrantsRequest, AclLink } from './grants.js'
import { putJoinToken, removeJoinToken, type JoinTokenRequest } from './join-token.js'
import { createPolicy, removePolicy, replacePolicy } from './policy.js'
import { createRole, removeRole, replaceRole } from './role.js'
import { putDeclaredToken, removeDeclaredToken } from './token.js'

export interface DeclareAclDeps {
  /** Position of the declaration, such as `conf/acl.hcl:4`. */
  readonly location: string
  /** Node ID of the server that writes it. */
  readonly server: string
  readonly assertSelector: AssertSelector
  /**
   * Reads a token's secret.
   * @throws MusterError if there is none
   */
  readonly secretOf: (token: DeclaredToken) => string
  /** The same for a join token. */
  readonly joinSecretOf: (token: DeclaredJoinToken) => Pick<JoinTokenRequest, 'hash' | 'ca'>
  /** Unix milliseconds. */
  readonly now: number
}

/**
 * Derives a declared object's ID from its name, so that it is the same on all servers and after the object is
 * recreated. An auth method's ID is its name.
 */
export function declaredId(definition: DeclaredAclObject): string {
  const { kind, name } = definition
  if (kind === 'auth-method') return name
  if (kind === 'token' && definition.accessor !== '') return definition.accessor.toLowerCase()
  return derivedUuid(`declared ${kind} ${name.toLowerCase()}`)
}

/**
 * Writes a declared object and records its origin. Returns whether the object itself changed. Rejects with
 * ACL_NAME_TAKEN if an object with that name was created through the API, and otherwise validates as the API does.
 */
export const putDeclaredObject =
  (definition: DeclaredAclObject, deps: DeclareAclDeps): CatalogCommand<boolean> =>
  state => {
    const { kind, name } = definition
    const id = declaredId(definition)
    const key = declaredKey({ kind, id })
    const origin = state.aclOrigins.get(key)
    if (origin === undefined && isTaken(state, definition, id)) return { rejection: nameTakenError(definition) }
    const plan = writeCommand(state, definition, id, deps)(state)
    if ('rejection' in plan) return plan
    const result = plan.then.length > 0
    const newOrigin: AclOriginData = { kind, id, name, location: deps.location, server: deps.server }
    if (origin !== undefined && sameData(withoutRevisions(origin), newOrigin)) return { ...plan, result }
    const put: PlannedWrite = { kind: 'put', key: aclOriginKey(key), value: encodeAclOrigin(newOrigin) }
    return { when: [...plan.when, originUnchanged(key, origin)], then: [...plan.then, put], result }
  }

/** Deletes an object that is no longer declared in any file. */
export const removeDeclaredObject =
  (origin: AclOrigin): CatalogCommand<boolean> =>
  state => {
    const plan = removeCommand(origin)(state)
    if ('rejection' in plan) return plan
    const key = declaredKey(origin)
    return {
      ...plan,
      when: [...plan.when, originUnchanged(key, origin)],
      then: [...plan.then, { kind: 'delete', key: aclOriginKey(key) }],
    }
  }

const originUnchanged = (key: string, origin: AclOrigin | undefined) =>
  origin === undefined
    ? ({ test: 'absent', key: aclOriginKey(key) } as const)
    : ({ test: 'unmodified', key: aclOriginKey(key), modified: origin.modified } as const)

function isTaken(state: CatalogReads, { kind, name }: DeclaredAclObject, id: string): boolean {
  switch (kind) {
    case 'policy':
      return state.policies.named(name) !== undefined
    case 'role':
      return state.roles.named(name) !== undefined
    case 'auth-method':
      return state.authMethods.get(name) !== undefined
    case 'binding-rule':
      return state.bindingRules.get(id) !== undefined
    case 'token':
      return state.tokens.get(id) !== undefined
    case 'join-token':
      return state.joinTokens.get(id) !== undefined
  }
}

const nameTakenError = ({ kind, name }: DeclaredAclObject): MusterError =>
  new MusterError(
    'ACL_NAME_TAKEN',
    `there is already a ${kind.replace('-', ' ')} ${JSON.stringify(name)}, which was created through the API`,
    { hint: 'delete the existing one, or rename the one in the file' },
  )

const byName = (names: readonly string[]): readonly AclLink[] => names.map(name => ({ id: '', name }))

const grantsOf = (
  definition: Omit<GrantsRequest, 'policies'> & { readonly policies: readonly string[] },
): GrantsRequest => ({
  policies: byName(definition.policies),
  serviceIdentities: definition.serviceIdentities,
  nodeIdentities: definition.nodeIdentities,
  templatedPolicies: definition.templatedPolicies,
})

function writeCommand(
  state: CatalogReads,
  definition: DeclaredAclObject,
  id: string,
  { assertSelector, secretOf, joinSecretOf, now }: DeclareAclDeps,
): CatalogCommand<unknown> {
  const { name, description } = definition
  switch (definition.kind) {
    case 'policy': {
      const { rules, datacenters } = definition
      const data = { id, name, description, rules, datacenters }
      return state.policies.get(id) === undefined ? createPolicy(data) : replacePolicy(data)
    }
    case 'role': {
      const request = { id, name, description, ...grantsOf(definition) }
      return state.roles.get(id) === undefined ? createRole(request) : replaceRole(request)
    }
    case 'auth-method': {
      const { kind: _kind, ...request } = definition
      return putAuthMethod(request, randomUUID())
    }
    case 'binding-rule': {
      const { authMethod, selector, bindType, bindName, bindVars } = definition
      return putBindingRule(
        { id, description, authMethod, selector, bindType, bindName, ...(bindVars && { bindVars }) },
        assertSelector,
      )
    }
    case 'token': {
      const { local, roles } = definition
      const content = { description, ...grantsOf(definition), roles: byName(roles), local, authMethod: '', rules: '' }
      return putDeclaredToken({ accessor: definition.accessor || id, secret: secretOf(definition), ...content }, now)
    }
    case 'join-token': {
      const { node, nodePrefix, services, ephemeral, uses, expirationTime } = definition
      const scope = {
        node,
        nodePrefix,
        services,
        ephemeral,
        uses,
        ...(expirationTime !== undefined && { expirationTime }),
      }
      return putJoinToken({ id, description, server: false, ...scope, ...joinSecretOf(definition) }, now)
    }
  }
}

function removeCommand({ kind, id }: AclOrigin): CatalogCommand<boolean> {
  switch (kind) {
    case 'policy':
      return removePolicy(id)
    case 'role':
      return removeRole(id)
    case 'auth-method':
      return removeAuthMethod(id)
    case 'binding-rule':
      return removeBindingRule(id)
    case 'token':
      return removeDeclaredToken(id)
    case 'join-token':
      return removeJoinToken(id)
  }
}

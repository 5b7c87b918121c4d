import { declaredId } from '../../acl/store/index.js'
import type { AclOrigin, CatalogReads, Grants } from '../../catalog/index.js'
import {
  readStoredRules,
  ruleText,
  type DeclaredAclObject,
  type DeclaredJoinToken,
  type DeclaredRole,
  type DeclaredToken,
  type ServiceIdentity,
  type TemplatedPolicy,
} from '../../policy/index.js'
import { hashOf } from '../digest.js'

/** `secret` is '' if its file cannot be read. */
export type TokenWithSecret = DeclaredToken & { readonly secret: string }
/** `secret` is the hash of its secret, or '' if its file cannot be read. */
export type JoinTokenWithSecret = DeclaredJoinToken & { readonly secret: string; readonly ca: string }
/** An ACL object as the files declare it or as the catalog has it. */
export type AclObject =
  | Exclude<DeclaredAclObject, DeclaredToken | DeclaredJoinToken>
  | TokenWithSecret
  | JoinTokenWithSecret
export type Holder = DeclaredRole | TokenWithSecret

export const keyOf = (object: DeclaredAclObject): string => `${object.kind}/${declaredId(object).toLowerCase()}`

/*
 * A permission is anything that can be revoked on its own: an object, a secret, a rule, a link or an identity. The
 * history stores their hashes, so the derivation is a data format.
 */

/** Without `parts`, the permission is that the object exists. */
export const permission = (object: AclObject, ...parts: readonly unknown[]): bigint => hashOf([keyOf(object), parts])

export const linkPermission = (holder: Holder, kind: 'policy' | 'role', name: string): bigint =>
  permission(holder, kind, name.toLowerCase())

export type Scoped = ServiceIdentity | TemplatedPolicy
export const scopedName = (one: Scoped): string => ('service' in one ? one.service : `${one.template} ${one.name}`)

export const scopedPermissions = (holder: Holder, one: Scoped): readonly bigint[] =>
  [[], ...(one.datacenters.length === 0 ? [['*']] : one.datacenters.map(datacenter => [datacenter]))].map(scope =>
    permission(holder, 'identity', scopedName(one), ...scope),
  )

/**
 * Hashes the part of an object that can only be replaced as a whole. The hash of a secret does not include the token's
 * name, so it stays the same when the secret moves to another token.
 */
export function contentOf(object: AclObject): bigint {
  switch (object.kind) {
    case 'token':
      return hashOf(['secret', object.secret])
    case 'join-token': {
      const { secret, nodePrefix, services, ephemeral, uses, expirationTime = 0 } = object
      return hashOf(['join-token', secret, nodePrefix, services.toSorted(), ephemeral, uses, expirationTime])
    }
    case 'policy':
      return permission(object, object.rules, object.datacenters.toSorted())
    case 'auth-method':
      return permission(object, object.config, object.maxTokenTtl, object.tokenLocality)
    case 'binding-rule':
      return permission(object, object.selector, object.bindType, object.bindName, object.bindVars?.name ?? '')
    case 'role':
      return permission(object)
  }
}

export function permissionsOf(object: AclObject): readonly bigint[] {
  const own = [permission(object), contentOf(object)]
  if (object.kind === 'policy')
    return own.concat(readStoredRules(object.rules).map(rule => permission(object, ruleText(rule))))
  if (object.kind !== 'token' && object.kind !== 'role') return own
  return [
    ...own,
    ...object.policies.map(name => linkPermission(object, 'policy', name)),
    ...(object.kind === 'token' ? object.roles.map(name => linkPermission(object, 'role', name)) : []),
    ...(object.kind === 'token' && !object.local ? [permission(object, 'global')] : []),
    ...[...object.serviceIdentities, ...object.templatedPolicies].flatMap(one => scopedPermissions(object, one)),
    ...object.nodeIdentities.map(({ node, datacenter }) => permission(object, 'node', node, datacenter)),
  ]
}

/** Returns a declared object from the catalog, in the form that the files would give it. */
export function storedObject(catalog: CatalogReads, { kind, id, name }: AclOrigin): AclObject | undefined {
  const policiesOf = ({ policies }: Grants): readonly string[] =>
    policies.flatMap(one => catalog.policies.get(one)?.name ?? [])
  switch (kind) {
    case 'policy': {
      const policy = catalog.policies.get(id)
      return policy && { ...policy, kind }
    }
    case 'role': {
      const role = catalog.roles.get(id)
      return role && { ...role, kind, policies: policiesOf(role) }
    }
    case 'auth-method': {
      const method = catalog.authMethods.get(id)
      return method && { ...method, kind }
    }
    case 'binding-rule': {
      const rule = catalog.bindingRules.get(id)
      return rule && { ...rule, kind, name }
    }
    case 'token': {
      const token = catalog.tokens.get(id)
      const roles = token?.roles.flatMap(one => catalog.roles.get(one)?.name ?? []) ?? []
      return token && { ...token, kind, name, secretFile: '', roles, policies: policiesOf(token) }
    }
    case 'join-token': {
      const token = catalog.joinTokens.get(id)
      return token && { ...token, kind, name, secretFile: '', secret: token.hash }
    }
  }
}

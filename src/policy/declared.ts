import type { Duration } from '../lib/time/duration.js'
import type { JoinScope } from '../model/acl/join-scope.js'
import type { AuthMethodType } from './auth-config/read-auth-config.js'
import type { BoundPattern } from './identities/bind-name.js'
import type { NodeIdentity, ServiceIdentity } from './identities/identities.js'
import type { TemplatedPolicy } from './identities/templated-policies.js'

/*
 * ACL objects declared in files. They refer to each other by name; IDs are assigned when they are stored.
 */

interface DeclaredGrants {
  readonly policies: readonly string[]
  readonly serviceIdentities: readonly ServiceIdentity[]
  readonly nodeIdentities: readonly NodeIdentity[]
  readonly templatedPolicies: readonly TemplatedPolicy[]
}

interface Named {
  readonly name: string
  readonly description: string
}

/** An empty `datacenters` means all datacenters. */
export interface DeclaredPolicy extends Named {
  readonly kind: 'policy'
  readonly rules: string
  readonly datacenters: readonly string[]
}

export interface DeclaredRole extends Named, DeclaredGrants {
  readonly kind: 'role'
}

export interface DeclaredAuthMethod extends Named {
  readonly kind: 'auth-method'
  readonly type: AuthMethodType
  readonly displayName: string
  readonly maxTokenTtl: Duration
  readonly tokenLocality: '' | 'local' | 'global'
  readonly config: Readonly<Record<string, unknown>>
}

/** The `name` of a binding rule is used only in files. */
export interface DeclaredBindingRule extends Named, BoundPattern {
  readonly kind: 'binding-rule'
  readonly authMethod: string
  readonly selector: string
}

export interface DeclaredToken extends Named, DeclaredGrants {
  readonly kind: 'token'
  /** '' derives the accessor ID from the name. */
  readonly accessor: string
  /** Path to the secret, which never appears in the configuration itself. */
  readonly secretFile: string
  readonly roles: readonly string[]
  readonly local: boolean
}

/** A join token for client agents. `secretFile` contains its string. */
export interface DeclaredJoinToken extends Named, JoinScope {
  readonly kind: 'join-token'
  readonly secretFile: string
}

export type DeclaredAclObject =
  | DeclaredPolicy
  | DeclaredRole
  | DeclaredAuthMethod
  | DeclaredBindingRule
  | DeclaredToken
  | DeclaredJoinToken

/** In dependency order: each kind comes after the kinds it refers to. */
export const declaredAclKinds = [
  'policy',
  'role',
  'auth-method',
  'binding-rule',
  'token',
  'join-token',
] as const satisfies readonly DeclaredAclObject['kind'][]
export type DeclaredAclKind = (typeof declaredAclKinds)[number]

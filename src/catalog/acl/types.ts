import type {
  DeclaredAclKind,
  AuthMethodType,
  BoundPattern,
  NodeIdentity,
  ServiceIdentity,
  TemplatedPolicy,
} from '../../policy/index.js'
import { reservedPrefix } from '../../model/acl/access.js'
import type { Duration } from '../../lib/time/duration.js'
import type { Revisions } from '../types.js'

export const managementPolicyId = `${reservedPrefix}01`
export const readOnlyPolicyId = `${reservedPrefix}02`
/** Secret of the anonymous token, which applies to requests without a token. */
export const anonymousSecret = 'anonymous'

/** A policy without its revisions. An empty `datacenters` means all datacenters. */
export interface PolicyData {
  readonly id: string
  readonly name: string
  readonly description: string
  readonly rules: string
  readonly datacenters: readonly string[]
}

/** What a token or role grants. Policy IDs may refer to deleted policies. */
export interface Grants {
  readonly policies: readonly string[]
  readonly serviceIdentities: readonly ServiceIdentity[]
  readonly nodeIdentities: readonly NodeIdentity[]
  readonly templatedPolicies: readonly TemplatedPolicy[]
}

/** A named set of permissions that tokens can link to. */
export interface RoleData extends Grants {
  readonly id: string
  readonly name: string
  readonly description: string
}

/**
 * The auth method that issued a token. `instance` distinguishes successive methods with the same name, and is '' for a
 * method of the primary datacenter.
 */
export interface LoginSource {
  readonly method: string
  readonly instance: string
}

/**
 * A token without its revisions. `accessor` is its public ID and `secret` the credential. Times are in Unix
 * milliseconds. `type` and `rules` belong to the legacy ACL system; `type` is '' for other tokens.
 */
export interface TokenData extends Grants {
  readonly accessor: string
  readonly secret: string
  readonly description: string
  /** Role IDs. May refer to deleted roles. */
  readonly roles: readonly string[]
  /** Valid in this datacenter only. */
  readonly local: boolean
  readonly createTime: number
  readonly expirationTime?: number
  readonly login?: LoginSource
  /** The name of the only node that the token may change, whatever its policies allow. Final once set. */
  readonly boundNode?: string
  /** The datacenter of `boundNode`. A local token may omit it. */
  readonly boundDatacenter?: string
  readonly type: '' | 'client' | 'management'
  readonly rules: string
}

/**
 * A way to log in: an external service that verifies identities. `config` depends on the type, and is validated by its
 * users.
 */
export interface AuthMethodData {
  readonly name: string
  readonly type: AuthMethodType
  readonly displayName: string
  readonly description: string
  /** Token lifetime; 0 means no expiry. */
  readonly maxTokenTtl: Duration
  /** '' is the same as `local`. */
  readonly tokenLocality: '' | 'local' | 'global'
  readonly config: Readonly<Record<string, unknown>>
  /** Distinguishes this method, and its tokens, from deleted methods with the same name. */
  readonly instance: string
}

/** Determines what a token issued by an auth method is granted. */
export interface BindingRuleData extends BoundPattern {
  readonly id: string
  readonly authMethod: string
  /** A filter expression over the verified identity; '' matches all. */
  readonly selector: string
  readonly description: string
}

/** Records that an ACL object is declared in a config file, which makes it read-only in the API. */
export interface AclOriginData {
  readonly kind: DeclaredAclKind
  /** The object's lookup key: its ID, accessor ID or name. */
  readonly id: string
  readonly name: string
  /** Position of the declaration, such as `conf/acl.hcl:4`. */
  readonly location: string
  /** Node ID of the server whose files declare it. */
  readonly server: string
}

export interface Policy extends PolicyData, Revisions {}
export interface Role extends RoleData, Revisions {}
export interface Token extends TokenData, Revisions {}
export interface AuthMethod extends AuthMethodData, Revisions {}
export interface BindingRule extends BindingRuleData, Revisions {}
export interface AclOrigin extends AclOriginData, Revisions {}
